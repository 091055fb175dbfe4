# kcat and curl in a pod, as the user alice of proglog.yaml. `hack/image tools` builds the image.
#
#   echo "customer-7:2 chairs" | kubectl exec -i deploy/tools -- kcat -P -t orders -K:
#   kubectl exec deploy/tools -- curl -X GET https://log:8080 -d '{"offset":0}'
apiVersion: v1
kind: ConfigMap
metadata:
  name: tools
data:
  kcat.conf: |
    bootstrap.servers=log:9092
    security.protocol=ssl
    ssl.ca.location=/etc/user/ca.crt
    ssl.certificate.location=/etc/user/tls.crt
    ssl.key.location=/etc/user/tls.key
    auto.offset.reset=earliest
  .curlrc: |
    cacert = /etc/user/ca.crt
    cert = /etc/user/tls.crt
    key = /etc/user/tls.key
    no-progress-meter
    fail-with-body
    max-time = 10
    write-out = "\n"
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: tools
spec:
  strategy:
    type: Recreate # or `kubectl exec` may choose the pod that is stopping
  selector:
    matchLabels: {app.kubernetes.io/name: tools}
  template:
    metadata:
      labels: {app.kubernetes.io/name: tools}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 1 # as process 1, sleep ignores SIGTERM
      securityContext:
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: tools
          image: proglog/tools:0.6.0
          command: [sleep, infinity]
          env:
            - {name: KCAT_CONFIG, value: /etc/tools/kcat.conf}
            - {name: CURL_HOME, value: /etc/tools}
          volumeMounts:
            - {name: settings, mountPath: /etc/tools}
            - {name: user, mountPath: /etc/user}
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
      volumes:
        - name: settings
          configMap: {name: tools}
        - name: user
          secret: {secretName: log-user-alice}
