# A single server without TLS, for a first look. Whoever can reach it may do everything, so it has addresses only inside
# Kubernetes. Do not use it for records that matter.
apiVersion: proglog.io/v1alpha1
kind: ProgLog
metadata:
  name: log
spec:
  replicas: 1
  access:
    type: ClusterIP
  tls:
    mode: Disabled
