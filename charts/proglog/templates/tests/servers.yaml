{{- /* Asks the log's Service for the servers, as every client does first. The Service leads only to servers that are ready. */ -}}
{{- $name := include "proglog.name" . }}
{{- /* Helm deletes whatever has the name of a hook, so the name is none that a person would give a log. Both hooks have it, because
`helm test --logs` fails unless there is a pod for the name of each. */}}
{{- $hook := printf "%s-test-%s" $name (sha256sum $name | trunc 5) }}
{{- $mode := dig "mode" "Managed" (.Values.tls | default dict) }}
{{- $hasTLS := ne $mode "Disabled" }}
{{- /* Certificates from elsewhere need not have the Service's name. */}}
{{- $host := eq $mode "Secrets" | ternary (printf "%s-0.%s-headless" $name $name) $name }}
{{- $policy := .Values.networkPolicy | default dict }}
{{- if and (dig "enabled" true $policy) (kindIs "slice" $policy.clients) }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $hook | quote }}
  namespace: {{ .Release.Namespace | quote }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded,hook-failed
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: proglog, app.kubernetes.io/instance: {{ $name | quote }}}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: proglog-test, app.kubernetes.io/instance: {{ .Release.Name | quote }}}
      ports: [{port: 8400, protocol: TCP}]
---
{{- end }}
apiVersion: v1
kind: Pod
metadata:
  name: {{ $hook | quote }}
  namespace: {{ .Release.Namespace | quote }}
  # Not the servers' labels: their Services and their disruption budget select by them.
  labels:
    app.kubernetes.io/name: proglog-test
    app.kubernetes.io/instance: {{ .Release.Name | quote }}
  annotations:
    helm.sh/hook: test
    # The pod stays, for `helm test --logs`.
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  {{- range $field := list "imagePullSecrets" "nodeSelector" "tolerations" }}
  {{- with get $.Values $field }}
  {{ $field }}:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- end }}
  securityContext:
    {{- include "proglog.testSecurityContext" . | nindent 4 }}
  containers:
    - name: test
      image: {{ include "proglog.testImage" . | quote }}
      {{- with .Values.imagePullPolicy }}
      imagePullPolicy: {{ . }}
      {{- end }}
      command:
        - /usr/local/bin/logctl
        - servers
        - --addr={{ $host }}.{{ .Release.Namespace }}.svc:8400
        {{- if $hasTLS }}
        - --tls-ca-file=/tls/ca.crt
        - --tls-cert-file=/tls/tls.crt
        - --tls-key-file=/tls/tls.key
      volumeMounts: [{name: tls, mountPath: /tls, readOnly: true}]
        {{- end }}
      resources:
        requests: {cpu: 20m, memory: 32Mi}
        limits: {cpu: 500m, memory: 128Mi}
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities:
          drop: [ALL]
  {{- if $hasTLS }}
  volumes:
    # The first server's certificate: every log has it, with or without users.
    - name: tls
      secret:
        secretName: {{ printf "%s-tls" $name | quote }}
        items:
          - {key: ca.crt, path: ca.crt}
          - {key: {{ printf "%s-0.node.crt" $name | quote }}, path: tls.crt}
          - {key: {{ printf "%s-0.node.key" $name | quote }}, path: tls.key}
  {{- end }}
