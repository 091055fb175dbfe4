# The operator. Written by 'make manifests'. Before it: manifests/crd and manifests/rbac.
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: "proglog-operator"
  namespace: "proglog-system"
  labels:
    app.kubernetes.io/name: proglog-operator
    app.kubernetes.io/instance: "proglog-operator"
    app.kubernetes.io/version: "0.6.0"
spec:
  # One acts, the one that holds the Lease; the others have their caches filled and wait for it.
  replicas: 2
  strategy:
    type: RollingUpdate
    rollingUpdate:
      maxSurge: 1
      maxUnavailable: 0
  selector:
    matchLabels:
      app.kubernetes.io/name: proglog-operator
      app.kubernetes.io/instance: "proglog-operator"
  template:
    metadata:
      labels:
        app.kubernetes.io/name: proglog-operator
        app.kubernetes.io/instance: "proglog-operator"
        app.kubernetes.io/version: "0.6.0"
      annotations:
        kubectl.kubernetes.io/default-container: operator
    spec:
      serviceAccountName: "proglog-operator"
      automountServiceAccountToken: true
      # Longer than the step at hand may take, which the operator ends after 35 s.
      terminationGracePeriodSeconds: 45
      securityContext:
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: operator
          image: "proglog/operator:0.6.0"
          imagePullPolicy: IfNotPresent
          args:
            - --logd-image=proglog/logd:0.6.0
            - --log-level=info
            - --log-format=text
            - --leader-elect
            - --lease-name=proglog-operator
            - --lease-namespace=proglog-system
          env:
            - name: PROGLOG_OPERATOR_MIRRORS
              value: "true"
            - name: PROGLOG_OPERATOR_QUEUES
              value: "true"
          ports:
            - name: ops
              containerPort: 8081
              protocol: TCP
          startupProbe:
            httpGet:
              path: /livez
              port: ops
            periodSeconds: 1
            failureThreshold: 60
          livenessProbe:
            httpGet:
              path: /livez
              port: ops
            periodSeconds: 10
            timeoutSeconds: 3
          readinessProbe:
            httpGet:
              path: /readyz
              port: ops
            periodSeconds: 2
            timeoutSeconds: 3
          resources:
            limits:
              memory: 512Mi
            requests:
              cpu: 200m
              memory: 64Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
      affinity:
        # On two nodes where there are two.
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: proglog-operator
                    app.kubernetes.io/instance: "proglog-operator"
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: "proglog-operator"
  namespace: "proglog-system"
  labels:
    app.kubernetes.io/name: proglog-operator
    app.kubernetes.io/instance: "proglog-operator"
    app.kubernetes.io/version: "0.6.0"
spec:
  # A drain of nodes takes one after the other.
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: proglog-operator
      app.kubernetes.io/instance: "proglog-operator"
---
apiVersion: v1
kind: Service
metadata:
  name: "proglog-operator-metrics"
  namespace: "proglog-system"
  labels:
    app.kubernetes.io/name: proglog-operator
    app.kubernetes.io/instance: "proglog-operator"
    app.kubernetes.io/version: "0.6.0"
  annotations:
    prometheus.io/path: /metrics
    prometheus.io/port: "8081"
    prometheus.io/scrape: "true"
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/name: proglog-operator
    app.kubernetes.io/instance: "proglog-operator"
  ports:
    - name: ops
      port: 8081
      targetPort: ops
      protocol: TCP
