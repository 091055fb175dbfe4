# What an operator with --unreleased-version-3 needs beside manifests/rbac. The roles edit and admin get no rights to ProgLogMirrors.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: proglog-operator-mirrors
rules:
  - apiGroups: [proglog.io]
    resources: [proglogmirrors]
    verbs: [list, watch]
  - apiGroups: [proglog.io]
    resources: [proglogmirrors/status]
    verbs: [patch]
  - apiGroups: [apps]
    resources: [deployments]
    verbs: [get, create, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: proglog-operator-mirrors
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: proglog-operator-mirrors
subjects:
  - kind: ServiceAccount
    name: proglog-operator
    namespace: proglog-system
