apiVersion: proglog.io/v1alpha1
kind: ProgLog
metadata:
  name: {{ include "proglog.name" . | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    app.kubernetes.io/name: proglog
    app.kubernetes.io/instance: {{ .Release.Name | quote }}
    app.kubernetes.io/managed-by: {{ .Release.Service }}
    helm.sh/chart: {{ include "proglog.chart" . | quote }}
  annotations:
    proglog.io/chart-replicas: {{ .Values.replicas | int | quote }}
spec:
  {{- include "proglog.spec" . | nindent 2 }}
