{{- /* skerry.triggerBindings prints the ClusterRoleBinding .object as a RoleBinding for each listed namespace. */ -}}
{{- define "skerry.triggerBindings" -}}
{{- range uniq .values.triggers -}}
{{- if not (regexMatch "^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$" .) -}}
{{- fail (printf "triggers: %q is not a valid namespace; use true, false, or a list such as [team, shop]" .) -}}
{{- end }}
---
{{ toYaml (merge (dict "kind" "RoleBinding" "metadata" (dict "namespace" .)) $.object) }}
{{- end -}}
{{- end -}}
