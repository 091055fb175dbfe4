{{- if dig "dashboards" "enabled" false (.Values.monitoring | default dict) }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ printf "%s-dashboards" (include "operator.name" .) | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "operator.labels" . | nindent 4 }}
    {{- with .Values.monitoring.dashboards.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  {{- with .Values.monitoring.dashboards.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
data:
  {{- range $path, $_ := .Files.Glob "files/dashboards/*.yaml" }}
  proglog-{{ base $path | trimSuffix ".yaml" }}.json: |
    {{- include "operator.dashboard" ($.Files.Get $path | fromYaml) | nindent 4 }}
  {{- end }}
{{- end }}
