{{- if .Values.metrics.service.enabled }}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "operator.metricsService" . | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "operator.labels" . | nindent 4 }}
  {{- with .Values.metrics.service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: ClusterIP
  selector:
    {{- include "operator.selectorLabels" . | nindent 4 }}
  ports:
    - name: ops
      port: {{ .Values.metrics.service.port }}
      targetPort: ops
      protocol: TCP
{{- end }}
