{{- /* A dashboard of Grafana, as JSON, from a list of files/dashboards. */ -}}
{{- define "operator.dashboard" -}}
{{- $source := dict "type" "prometheus" "uid" "${datasource}" -}}
{{- $panels := list -}}
{{- $y := 0 -}}
{{- range $row := .rows -}}
{{- $panels = append $panels (dict "id" (add1 (len $panels)) "type" "row" "title" $row.title "collapsed" false "panels" list "gridPos" (dict "x" 0 "y" $y "w" 24 "h" 1)) -}}
{{- $y = add1 $y -}}
{{- range $index, $panel := $row.panels -}}
{{- $targets := list -}}
{{- range $number, $query := $panel.queries -}}
{{- $targets = append $targets (dict "refId" (index (list "A" "B" "C" "D") $number) "datasource" $source "editorMode" "code" "range" true "expr" $query.expr "legendFormat" $query.legend) -}}
{{- end -}}
{{- $defaults := dict "unit" (default "short" $panel.unit) "min" 0 "custom" (dict "drawStyle" "line" "fillOpacity" 10 "showPoints" "never") -}}
{{- with $panel.max }}{{ $_ := set $defaults "max" . }}{{ end -}}
{{- $panels = append $panels (dict
  "id" (add1 (len $panels)) "type" "timeseries" "title" $panel.title "description" (default "" $panel.description)
  "datasource" $source "targets" $targets
  "gridPos" (dict "x" (mul 8 (mod $index 3)) "y" (add $y (mul 7 (div $index 3))) "w" 8 "h" 7)
  "fieldConfig" (dict "defaults" $defaults "overrides" list)
  "options" (dict "legend" (dict "displayMode" "list" "placement" "bottom" "showLegend" true "calcs" list) "tooltip" (dict "mode" "multi" "sort" "desc"))) -}}
{{- end -}}
{{- $y = add $y (mul 7 (div (add (len $row.panels) 2) 3)) -}}
{{- end -}}
{{- $variables := list (dict "name" "datasource" "label" "Prometheus" "type" "datasource" "query" "prometheus" "hide" 0 "refresh" 1) -}}
{{- range .variables -}}
{{- if .query -}}
{{- $variable := dict "name" .name "label" .label "type" "query" "datasource" $source "query" (dict "query" .query "refId" .name) "refresh" 2 "sort" 1 "hide" 0 -}}
{{- /* "All" is a pattern, for a list of thousands of names would be too long for a query. */ -}}
{{- if .many }}{{ $variable = merge $variable (dict "multi" true "includeAll" true "allValue" ".*" "current" (dict "text" "All" "value" "$__all")) }}{{ end -}}
{{- $variables = append $variables $variable -}}
{{- else -}}
{{- $first := first .options -}}
{{- $options := list -}}
{{- range .options }}{{ $options = append $options (dict "text" . "value" . "selected" (eq . $first)) }}{{ end -}}
{{- $variables = append $variables (dict "name" .name "label" .label "type" "custom" "query" (join "," .options) "options" $options "current" (dict "text" $first "value" $first "selected" true) "hide" 0) -}}
{{- end -}}
{{- end -}}
{{- dict
  "uid" .uid "title" .title "description" .description "tags" (list "proglog") "schemaVersion" 39 "editable" true "graphTooltip" 1 "refresh" "30s"
  "time" (dict "from" "now-6h" "to" "now") "templating" (dict "list" $variables) "annotations" (dict "list" list) "panels" $panels | toPrettyJson -}}
{{- end -}}
