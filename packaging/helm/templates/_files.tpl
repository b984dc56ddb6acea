{{- /* skerry.file prints a file of the chart. It takes a list of .Files and the path. A missing file is an error,
because an upgrade would delete its objects. base and crds are copies from packaging/kubernetes: run make chart. */ -}}
{{- define "skerry.file" -}}
{{- $text := (first .).Get (last .) -}}
{{- if not $text }}{{ fail (printf "the chart's file %s is missing or empty; copy the chart again with all its files" (last .)) }}{{ end -}}
{{- $text -}}
{{- end -}}
