{{- /* Values that an older chart did not have may be absent: `helm upgrade --reuse-values` keeps the old ones. */ -}}
{{- /* Pods that run for another Lease, or as 0.1.0 without one, have to be gone before new ones act, or they undo each other's work.
Where the cluster cannot be asked they may be of a release that had the same Lease whatever its name. */ -}}
{{- $running := lookup "apps/v1" "Deployment" .Release.Namespace (include "operator.name" .) | default dict }}
{{- $lease := "proglog-operator" }}
{{- range dig "spec" "template" "spec" "containers" list $running }}
{{- range .args }}
{{- if hasPrefix "--lease-name=" . }}{{ $lease = trimPrefix "--lease-name=" . }}{{ end }}
{{- end }}
{{- end }}
{{- $actsWithoutLease := eq "0.1.0" (dig "metadata" "labels" "app.kubernetes.io/version" "" $running) }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "operator.name" . | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "operator.labels" . | nindent 4 }}
spec:
  # One acts, the one that holds the Lease; the others have their caches filled and wait for it.
  replicas: {{ .Values.replicas | default 2 | int }}
  strategy:
    {{- if or $actsWithoutLease (ne $lease (include "operator.lease" .)) }}
    type: Recreate
    {{- else }}
    type: RollingUpdate
    rollingUpdate:
      maxSurge: 1
      maxUnavailable: 0
    {{- end }}
  selector:
    matchLabels:
      {{- include "operator.selectorLabels" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "operator.labels" . | nindent 8 }}
        {{- with .Values.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      annotations:
        kubectl.kubernetes.io/default-container: operator
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      serviceAccountName: {{ include "operator.serviceAccount" . | quote }}
      automountServiceAccountToken: true
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . | quote }}
      {{- end }}
      # Longer than the step at hand may take, which the operator ends after 35 s.
      terminationGracePeriodSeconds: 45
      securityContext:
        {{- include "operator.podSecurityContext" . | nindent 8 }}
      containers:
        - name: operator
          image: {{ include "operator.imageName" (dict "image" .Values.image "chart" .Chart) | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args:
            - --logd-image={{ include "operator.imageName" (dict "image" .Values.logdImage "chart" .Chart) }}
            - --log-level={{ .Values.logLevel }}
            - --log-format={{ .Values.logFormat }}
            - --leader-elect
            - --lease-name={{ include "operator.lease" . }}
            - --lease-namespace={{ .Release.Namespace }}
            {{- range .Values.watchNamespaces }}
            - --namespace={{ . }}
            {{- end }}
          {{- $env := .Values.env | default list }}
          {{- if and .Values.rbac.create .Values.rbac.mirrors }}
          {{- /* Not a flag, which the image of an earlier release would refuse. */}}
          {{- $env = append $env (dict "name" "PROGLOG_OPERATOR_MIRRORS" "value" "true") }}
          {{- end }}
          {{- if .Values.rbac.create }}
          {{- $env = append $env (dict "name" "PROGLOG_OPERATOR_QUEUES" "value" "true") }}
          {{- end }}
          {{- with $env }}
          env:
            {{- toYaml . | nindent 12 }}
          {{- end }}
          ports:
            - name: ops
              containerPort: 8081
              protocol: TCP
          startupProbe:
            httpGet:
              path: /livez
              port: ops
            periodSeconds: 1
            failureThreshold: 60
          livenessProbe:
            httpGet:
              path: /livez
              port: ops
            periodSeconds: 10
            timeoutSeconds: 3
          readinessProbe:
            httpGet:
              path: /readyz
              port: ops
            periodSeconds: 2
            timeoutSeconds: 3
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
      {{- with .Values.nodeSelector }}
      nodeSelector:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      affinity:
        {{- with .Values.affinity }}
        {{- toYaml . | nindent 8 }}
        {{- else }}
        # On two nodes where there are two.
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    {{- include "operator.selectorLabels" . | nindent 20 }}
        {{- end }}
