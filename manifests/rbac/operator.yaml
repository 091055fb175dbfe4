# The rights of the operator; docs/reference/operator.md says why. Written by 'make manifests'.
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: "proglog-operator"
  namespace: "proglog-system"
  labels:
    app.kubernetes.io/name: proglog-operator
    app.kubernetes.io/instance: "proglog-operator"
    app.kubernetes.io/version: "0.6.0"
# The operator's pods ask for its token themselves; no other pod gets it by chance.
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: "proglog-operator"
  labels:
    app.kubernetes.io/name: proglog-operator
    app.kubernetes.io/instance: "proglog-operator"
    app.kubernetes.io/version: "0.6.0"
rules:
  - apiGroups: [proglog.io]
    resources: [proglogs]
    verbs: [list, watch, patch]
  - apiGroups: [proglog.io]
    resources: [proglogs/status]
    verbs: [patch]
  - apiGroups: [proglog.io]
    resources: [proglogs/finalizers]
    verbs: [update]
  - apiGroups: [apps]
    resources: [statefulsets]
    verbs: [get, list, watch, create, patch, delete]
  - apiGroups: [""]
    resources: [services]
    verbs: [get, list, watch, create, patch, delete]
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [get, list, watch, create, patch]
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get, list, watch, create, patch, delete]
  - apiGroups: [""]
    resources: [serviceaccounts]
    verbs: [get, list, watch, create, patch]
  - apiGroups: [""]
    resources: [pods]
    verbs: [list, watch, create, patch, delete]
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    verbs: [list, watch, create, patch, delete]
  - apiGroups: [""]
    resources: [events]
    verbs: [list, create, patch]
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [get, list, watch, create, patch, delete]
  - apiGroups: [networking.k8s.io]
    resources: [networkpolicies]
    verbs: [get, list, watch, create, patch, delete]
  # Whether another operator, which a ProgLog names, is still there.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [get]
  - apiGroups: [proglog.io]
    resources: [proglogtopics, proglogusers, proglogqueues]
    verbs: [list, watch]
  - apiGroups: [proglog.io]
    resources: [proglogtopics/status, proglogusers/status, proglogqueues/status]
    verbs: [patch]
  - apiGroups: [proglog.io]
    resources: [proglogmirrors]
    verbs: [list, watch]
  - apiGroups: [proglog.io]
    resources: [proglogmirrors/status]
    verbs: [patch]
  - apiGroups: [apps]
    resources: [deployments]
    verbs: [get, create, patch]
  # The zones and the health of the servers' nodes, and whether there are others to spread over.
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get, list]
  # Whether a class exists and its volumes may grow; it belongs to no namespace.
  - apiGroups: [storage.k8s.io]
    resources: [storageclasses]
    verbs: [get]
  # Where a volume can be used, and keeping that of a replaced server until its successor votes.
  - apiGroups: [""]
    resources: [persistentvolumes]
    verbs: [get, list, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: "proglog-operator-view"
  labels:
    app.kubernetes.io/name: proglog-operator
    app.kubernetes.io/instance: "proglog-operator"
    app.kubernetes.io/version: "0.6.0"
    rbac.authorization.k8s.io/aggregate-to-view: "true"
rules:
  - apiGroups: [proglog.io]
    resources: [proglogs, proglogs/status]
    verbs: [get, list, watch]
  - apiGroups: [proglog.io]
    resources: [proglogtopics, proglogtopics/status, proglogusers, proglogusers/status, proglogqueues, proglogqueues/status]
    verbs: [get, list, watch]
  - apiGroups: [proglog.io]
    resources: [proglogmirrors, proglogmirrors/status]
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: "proglog-operator-edit"
  labels:
    app.kubernetes.io/name: proglog-operator
    app.kubernetes.io/instance: "proglog-operator"
    app.kubernetes.io/version: "0.6.0"
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
  - apiGroups: [proglog.io]
    resources: [proglogs]
    verbs: [create, update, patch, delete, deletecollection]
  - apiGroups: [proglog.io]
    resources: [proglogs/scale]
    verbs: [get, update, patch]
  - apiGroups: [proglog.io]
    resources: [proglogtopics, proglogusers, proglogqueues]
    verbs: [create, update, patch, delete, deletecollection]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: "proglog-operator"
  labels:
    app.kubernetes.io/name: proglog-operator
    app.kubernetes.io/instance: "proglog-operator"
    app.kubernetes.io/version: "0.6.0"
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: "proglog-operator"
subjects:
  - kind: ServiceAccount
    name: "proglog-operator"
    namespace: "proglog-system"
---
# The Lease of the operators of this release, in their own namespace, whatever they watch; and a look at those of other releases there,
# which may serve the same ProgLogs.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: "proglog-operator-leader-election"
  namespace: "proglog-system"
  labels:
    app.kubernetes.io/name: proglog-operator
    app.kubernetes.io/instance: "proglog-operator"
    app.kubernetes.io/version: "0.6.0"
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [get, create]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: ["proglog-operator"]
    verbs: [update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: "proglog-operator-leader-election"
  namespace: "proglog-system"
  labels:
    app.kubernetes.io/name: proglog-operator
    app.kubernetes.io/instance: "proglog-operator"
    app.kubernetes.io/version: "0.6.0"
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: "proglog-operator-leader-election"
subjects:
  - kind: ServiceAccount
    name: "proglog-operator"
    namespace: "proglog-system"
