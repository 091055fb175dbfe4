# A topic in the cluster of proglog.yaml or kind.yaml. `kubectl get plogtopic` shows whether it is in place.
apiVersion: proglog.io/v1alpha1
kind: ProgLogTopic
metadata:
  name: orders
spec:
  log:
    name: log
  partitions: 3
  retentionAge: 7d
