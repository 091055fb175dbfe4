# logctl in a pod, as the user alice of proglog.yaml. It needs no program on your machine, and no route to the servers:
#
#   kubectl exec deploy/logctl -- logctl produce hello
apiVersion: apps/v1
kind: Deployment
metadata:
  name: logctl
spec:
  strategy:
    type: Recreate # or `kubectl exec` may choose the pod that is stopping
  selector:
    matchLabels: {app.kubernetes.io/name: logctl}
  template:
    metadata:
      labels: {app.kubernetes.io/name: logctl}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: logctl
          image: proglog/logd:0.6.0
          # The image has no shell and no sleep. The console runs until it is stopped, with or without servers.
          command: [logctl, console]
          env:
            - {name: LOGCTL_CONFIG, value: /etc/user/logctl.yaml}
          volumeMounts:
            - {name: user, mountPath: /etc/user}
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
      volumes:
        - name: user
          secret: {secretName: log-user-alice}
