{{- if .Values.rbac.create }}
{{- $name := include "operator.name" . }}
{{- if .Values.watchNamespaces }}
{{- range .Values.watchNamespaces }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name | quote }}
  namespace: {{ . | quote }}
  labels:
    {{- include "operator.labels" $ | nindent 4 }}
rules:
  {{- include "operator.rules" $ | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name | quote }}
  namespace: {{ . | quote }}
  labels:
    {{- include "operator.labels" $ | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $name | quote }}
subjects:
  - kind: ServiceAccount
    name: {{ include "operator.serviceAccount" $ | quote }}
    namespace: {{ $.Release.Namespace | quote }}
{{- end }}
{{- else }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name | quote }}
  labels:
    {{- include "operator.labels" . | nindent 4 }}
rules:
  {{- include "operator.rules" . | nindent 2 }}
  # The zones and the health of the servers' nodes, and whether there are others to spread over.
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get, list]
  # Whether a class exists and its volumes may grow; it belongs to no namespace.
  - apiGroups: [storage.k8s.io]
    resources: [storageclasses]
    verbs: [get]
  {{- /* `helm upgrade --reuse-values` from a chart without the value must not turn spec.replaceAfter off. */}}
  {{- if ne (toString .Values.rbac.volumes) "false" }}
  # Where a volume can be used, and keeping that of a replaced server until its successor votes.
  - apiGroups: [""]
    resources: [persistentvolumes]
    verbs: [get, list, patch]
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $name | quote }}
  labels:
    {{- include "operator.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ $name | quote }}
subjects:
  - kind: ServiceAccount
    name: {{ include "operator.serviceAccount" . | quote }}
    namespace: {{ .Release.Namespace | quote }}
{{- end }}
{{- end }}
{{- if .Values.rbac.aggregate }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ printf "%s-view" (include "operator.name" .) | quote }}
  labels:
    {{- include "operator.labels" . | nindent 4 }}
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
  name: {{ printf "%s-edit" (include "operator.name" .) | quote }}
  labels:
    {{- include "operator.labels" . | nindent 4 }}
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
{{- end }}
