{{- define "operator.name" -}}
{{- default .Release.Name .Values.fullnameOverride | trunc 53 | trimSuffix "-" -}}
{{- end -}}

{{- define "operator.selectorLabels" -}}
app.kubernetes.io/name: proglog-operator
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "operator.labels" -}}
{{ include "operator.selectorLabels" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ include "operator.chart" . | quote }}
{{- end -}}

{{- /* Flux adds the commit to the version after a +, which no label may have. */ -}}
{{- define "operator.chart" -}}
{{- printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" | trunc 63 | trimAll "-_." -}}
{{- end -}}

{{- /* Unlike a release's name, that of a Service begins with a letter and has no dots. */ -}}
{{- define "operator.metricsService" -}}
{{- $name := include "operator.name" . | replace "." "-" -}}
{{- if regexMatch "^[0-9]" $name }}p-{{ end }}{{ $name }}-metrics
{{- end -}}

{{- /* A namespace whose ProgLogs the operator serves: its own, if it can be. */ -}}
{{- define "operator.servedNamespace" -}}
{{- $watched := .Values.watchNamespaces | default list -}}
{{- if or (not $watched) (has .Release.Namespace $watched) }}{{ .Release.Namespace }}{{ else }}{{ first $watched }}{{ end -}}
{{- end -}}

{{- /* `helm upgrade --reuse-values` from a chart that did not have the value goes on as that chart did. */ -}}
{{- define "operator.podSecurityContext" -}}
{{- if hasKey .Values "podSecurityContext" -}}
{{- $context := dict -}}
{{- range $field, $value := .Values.podSecurityContext -}}
{{- if ne (toString $value) "" -}}{{- $_ := set $context $field $value -}}{{- end -}}
{{- end -}}
{{- toYaml $context -}}
{{- else -}}
runAsNonRoot: true
runAsUser: 65532
runAsGroup: 65532
seccompProfile:
  type: RuntimeDefault
{{- end -}}
{{- end -}}

{{- /* The Lease of the release's pods, by which logs name who serves them. Of its own: two releases in a namespace are two operators.
Roles that somebody else made may allow no other than the one that every release had. */ -}}
{{- define "operator.lease" -}}
{{- if .Values.rbac.create }}{{ include "operator.name" . }}{{ else }}proglog-operator{{ end -}}
{{- end -}}

{{- define "operator.serviceAccount" -}}
{{- if .Values.serviceAccount.create -}}
{{- default (include "operator.name" .) .Values.serviceAccount.name -}}
{{- else -}}
{{- required "serviceAccount.name: name an existing service account, or set serviceAccount.create" .Values.serviceAccount.name -}}
{{- end -}}
{{- end -}}

{{- /* What the operator may do, in every namespace that it serves. docs/reference/operator.md says why. */ -}}
{{- define "operator.rules" -}}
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
{{- if .Values.rbac.ingresses }}
- apiGroups: [networking.k8s.io]
  resources: [ingresses]
  verbs: [get, list, create, patch, delete]
{{- end }}
{{- if .Values.rbac.tlsRoutes }}
- apiGroups: [gateway.networking.k8s.io]
  resources: [tlsroutes]
  verbs: [get, list, create, patch, delete]
{{- end }}
{{- if .Values.rbac.certificates }}
- apiGroups: [cert-manager.io]
  resources: [certificates]
  verbs: [get, list, create, patch, delete]
{{- end }}
{{- if not .Values.watchNamespaces }}
# Whether another operator, which a ProgLog names, is still there.
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  verbs: [get]
{{- end }}
- apiGroups: [proglog.io]
  resources: [proglogtopics, proglogusers, proglogqueues]
  verbs: [list, watch]
- apiGroups: [proglog.io]
  resources: [proglogtopics/status, proglogusers/status, proglogqueues/status]
  verbs: [patch]
{{- if .Values.rbac.mirrors }}
- apiGroups: [proglog.io]
  resources: [proglogmirrors]
  verbs: [list, watch]
- apiGroups: [proglog.io]
  resources: [proglogmirrors/status]
  verbs: [patch]
- apiGroups: [apps]
  resources: [deployments]
  verbs: [get, create, patch]
{{- end }}
{{- if (.Values.monitoring | default dict).podMonitors }}
- apiGroups: [monitoring.coreos.com]
  resources: [podmonitors]
  verbs: [get, create, patch, delete]
{{- end }}
{{- end -}}

{{- /* Takes the CEL rules out of a schema, in place. A Kubernetes before 1.25 does not know them, and Helm refuses what it
does not know; the operator checks the same again. */ -}}
{{- define "operator.withoutRules" -}}
{{- if kindIs "map" . -}}
{{- $_ := unset . "x-kubernetes-validations" -}}
{{- range $value := . -}}{{- include "operator.withoutRules" $value -}}{{- end -}}
{{- else if kindIs "slice" . -}}
{{- range $value := . -}}{{- include "operator.withoutRules" $value -}}{{- end -}}
{{- end -}}
{{- end -}}

{{- /* A digest names exactly one image, so it wins over the tag. */ -}}
{{- define "operator.imageName" -}}
{{- if .image.digest -}}
{{ .image.repository }}@{{ .image.digest }}
{{- else -}}
{{ .image.repository }}:{{ default .chart.AppVersion .image.tag }}
{{- end -}}
{{- end -}}
