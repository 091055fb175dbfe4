{{- /* A hibernated log has neither servers nor volumes, but its user gets a certificate. The pod can only start when an operator has
written that Secret. Helm deletes whatever has the name of a hook, so the name is none that a person would choose. Both hooks have
it, because `helm test --logs` fails unless there is a pod for the name of each. */ -}}
{{- $name := printf "helm-test-%s" (printf "%s/%s" .Release.Namespace .Release.Name | sha256sum | trunc 8) }}
{{- $namespace := include "operator.servedNamespace" . }}
apiVersion: proglog.io/v1alpha1
kind: ProgLog
metadata:
  name: {{ $name | quote }}
  namespace: {{ $namespace | quote }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded,hook-failed
spec:
  hibernated: true
  replicas: 1
  users: [{name: test}]
  access: {type: ClusterIP}
  storage: {retention: {whenDeleted: Delete}}
---
apiVersion: v1
kind: Pod
metadata:
  name: {{ $name | quote }}
  namespace: {{ $namespace | quote }}
  # Not the operator's labels: its Service and its disruption budget select by them.
  labels:
    app.kubernetes.io/name: proglog-operator-test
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
    {{- include "operator.podSecurityContext" . | nindent 4 }}
  containers:
    - name: test
      image: {{ include "operator.imageName" (dict "image" .Values.image "chart" .Chart) | quote }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      command: [/usr/local/bin/logctl, certs, verify, /user/tls.crt, --key, /user/tls.key, --ca, /user/ca.crt, --profile, client]
      volumeMounts: [{name: user, mountPath: /user, readOnly: true}]
      resources:
        requests: {cpu: 20m, memory: 32Mi}
        limits: {cpu: 500m, memory: 128Mi}
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities:
          drop: [ALL]
  volumes:
    - name: user
      secret: {secretName: {{ printf "%s-user-test" $name | quote }}}
