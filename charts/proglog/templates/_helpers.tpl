{{- define "proglog.name" -}}
{{- $name := default .Release.Name .Values.fullnameOverride -}}
{{- if gt (len $name) 52 -}}
{{- fail (printf "the release name %q has %d characters, but a ProgLog's name may have at most 52: set fullnameOverride" $name (len $name)) -}}
{{- end -}}
{{- $name -}}
{{- end -}}

{{- /* How many servers there are to be. What `kubectl scale` has asked for since stays until the value itself changes, for taking servers
away deletes their volumes. The annotation tells which value was applied last; a log without it, from an older chart, gets no smaller. */ -}}
{{- define "proglog.replicas" -}}
{{- $value := .Values.replicas | int -}}
{{- $log := lookup "proglog.io/v1alpha1" "ProgLog" .Release.Namespace (include "proglog.name" .) | default dict -}}
{{- $current := dig "spec" "replicas" $value $log | int -}}
{{- $applied := dig "metadata" "annotations" "proglog.io/chart-replicas" "" $log -}}
{{- if eq $applied (toString $value) -}}{{- $current -}}
{{- else if $applied -}}{{- $value -}}
{{- else -}}{{- max $value $current -}}
{{- end -}}
{{- end -}}

{{- /* The values are the spec, but for those that are Helm's own. An empty name, class or the like leaves its field out. */ -}}
{{- define "proglog.spec" -}}
{{- $spec := deepCopy (omit .Values "global" "fullnameOverride") -}}
{{- $_ := set $spec "replicas" (include "proglog.replicas" . | int) -}}
{{- $optional := dict
  "" (list "image" "imagePullPolicy" "priorityClassName" "affinity" "securityContext" "grants" "versionDelay" "kafka" "archive" "restore")
  "storage" (list "storageClassName")
  "access" (list "loadBalancerClass" "externalTrafficPolicy")
  "service" (list "loadBalancerClass" "externalTrafficPolicy")
  "tls" (list "secretPrefix" "adminSecret")
  "acl" (list "configMap") -}}
{{- range $object, $fields := $optional -}}
{{- $holder := $spec -}}
{{- /* `helm upgrade --reuse-values` from an older chart has none of the newer objects. */ -}}
{{- if $object -}}{{- $holder = get $spec $object | default dict -}}{{- end -}}
{{- range $field := $fields -}}
{{- if not (get $holder $field) -}}{{- $_ := unset $holder $field -}}{{- end -}}
{{- end -}}
{{- end -}}
{{- /* Of these an empty list means something else than none. */ -}}
{{- if kindIs "invalid" (get $spec "topologySpreadConstraints") -}}{{- $_ := unset $spec "topologySpreadConstraints" -}}{{- end -}}
{{- with get $spec "networkPolicy" -}}
{{- if kindIs "invalid" (get . "clients") -}}{{- $_ := unset . "clients" -}}{{- end -}}
{{- end -}}
{{- toYaml $spec -}}
{{- end -}}
