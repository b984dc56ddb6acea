{{- /* Prints why the machines could pull Skerry's image only from Skerry, or nothing. */ -}}
{{- define "skerry.ownImage" -}}
{{- $machines := .Values.machines | default dict -}}
{{- $container := dict "image" "skerry.dev/skerry" -}}
{{- include "skerry.image" (dict "values" .Values "object" (dict "spec" (dict "template" (dict "spec" (dict "containers" (list $container)))))) -}}
{{- $registry := regexFind "^(localhost|[^/]*[.:][^/]*)/" $container.image | trimSuffix "/" | default "docker.io" -}}
{{- if eq $registry "index.docker.io" }}{{ $registry = "docker.io" }}{{ end -}}
{{- $service := printf "skerry.%s.svc" .Release.Namespace -}}
{{- $own := concat (list $service (print $service ".cluster.local") $machines.host .Values.ingress.host .Values.service.clusterIP) (.Values.names | default list) -}}
{{- if eq $container.imagePullPolicy "Never" -}}
{{- else if has (regexReplaceAll ":[0-9]+$" $registry "") $own -}}
{{ $registry }} is this registry
{{- else if and $machines.enabled $machines.noFallback (has $registry ($machines.mirrors | default list)) -}}
machines.noFallback closes {{ $registry }}
{{- end -}}
{{- end -}}
