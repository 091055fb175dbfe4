{{- define "proglog.name" -}}
{{- $name := default .Release.Name .Values.fullnameOverride -}}
{{- if gt (len $name) 52 -}}
{{- fail (printf "the release name %q has %d characters, but a ProgLog's name may have at most 52: set fullnameOverride" $name (len $name)) -}}
{{- end -}}
{{- if not (regexMatch "^[a-z][-a-z0-9]*$" $name) -}}
{{- fail (printf "the release name %q cannot be a ProgLog's, which begins with a letter and has no dots: set fullnameOverride" $name) -}}
{{- end -}}
{{- $name -}}
{{- end -}}

{{- /* Flux adds the commit to the version after a +, which no label may have. */ -}}
{{- define "proglog.chart" -}}
{{- printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" | trunc 63 | trimAll "-_." -}}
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

{{- /* Takes what is empty out of a map, in place. An empty map must not be applied: server-side apply makes null of one that had entries.
Of two lists an empty one means something else than none. */ -}}
{{- define "proglog.withoutEmpty" -}}
{{- $holder := . -}}
{{- range $field, $value := . -}}
{{- $isEmpty := and (has (kindOf $value) (list "string" "map" "slice")) (not $value) -}}
{{- if or (kindIs "invalid" $value) (and $isEmpty (not (has $field (list "topologySpreadConstraints" "clients")))) -}}
{{- $_ := unset $holder $field -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{- /* The values are the spec, but for those that are the chart's own. An empty value leaves its field out. */ -}}
{{- define "proglog.spec" -}}
{{- $spec := deepCopy (omit .Values "global" "fullnameOverride" "tests") -}}
{{- $_ := set $spec "replicas" (include "proglog.replicas" . | int) -}}
{{- /* Not in every map: "" is a value of a label, and takes a field out of securityContext. */ -}}
{{- range list "storage" "access" "service" "leader" "tls" "acl" "resources" "serviceAccount" "networkPolicy" "monitoring" -}}
{{- /* `helm upgrade --reuse-values` from an older chart has none of the newer objects. */ -}}
{{- include "proglog.withoutEmpty" (get $spec . | default dict) -}}
{{- end -}}
{{- include "proglog.withoutEmpty" $spec -}}
{{- toYaml $spec -}}
{{- end -}}

{{- /* The operator's default image is not known to this chart before the log has a status. */ -}}
{{- define "proglog.testImage" -}}
{{- $log := lookup "proglog.io/v1alpha1" "ProgLog" .Release.Namespace (include "proglog.name" .) | default dict -}}
{{- $default := printf "proglog/logd:%s" .Chart.AppVersion -}}
{{- coalesce (.Values.tests | default dict).image .Values.image (dig "status" "image" "" $log) $default -}}
{{- end -}}

{{- /* That of the servers, as the operator makes it. */ -}}
{{- define "proglog.testSecurityContext" -}}
{{- $context := dict "runAsNonRoot" true "runAsUser" 65532 "runAsGroup" 65532 "fsGroup" 65532 -}}
{{- $_ := set $context "seccompProfile" (dict "type" "RuntimeDefault") -}}
{{- range $field, $value := .Values.securityContext -}}{{- $_ := set $context $field $value -}}{{- end -}}
{{- include "proglog.withoutEmpty" $context -}}
{{- toYaml $context -}}
{{- end -}}
