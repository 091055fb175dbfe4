# Three workers and a spare. hack/test-kind puts a folder in place of SHARED.
kind: Cluster
apiVersion: kind.x-k8s.io/v1alpha4
nodes:
  - role: control-plane
  - {role: worker, extraMounts: [{hostPath: SHARED, containerPath: /var/local/shared}]}
  - {role: worker, extraMounts: [{hostPath: SHARED, containerPath: /var/local/shared}]}
  - {role: worker, extraMounts: [{hostPath: SHARED, containerPath: /var/local/shared}]}
  - {role: worker, extraMounts: [{hostPath: SHARED, containerPath: /var/local/shared}]}
