{{- if .Values.crds.install }}
{{- /* The definitions are kept on uninstall; their files are copies of manifests/crd, which `make manifests` writes. */}}
{{- range list "proglogs" "proglogtopics" "proglogusers" "proglogmirrors" "proglogqueues" }}
{{- $text := $.Files.Get (printf "files/%s.proglog.io.yaml" .) }}
---
{{- if semverCompare ">=1.25.0-0" $.Capabilities.KubeVersion.Version }}
{{ $text | replace "\nmetadata:\n" "\nmetadata:\n  annotations:\n    helm.sh/resource-policy: keep\n" }}
{{- else }}
{{- $crd := fromYaml $text }}
{{- include "operator.withoutRules" $crd.spec }}
{{- $_ := set $crd.metadata "annotations" (dict "helm.sh/resource-policy" "keep") }}
{{ toYaml $crd }}
{{- end }}
{{- end }}
{{- end }}
