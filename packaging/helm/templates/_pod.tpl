{{- /* Changes to the pod template of .object, by .values. They print nothing. */ -}}

{{- define "skerry.image" -}}
{{- $pod := .object.spec.template.spec -}}
{{- $container := first $pod.containers -}}
{{- with .values.image }}{{ $_ := set $container "image" . }}{{ end -}}
{{- $policy := hasPrefix "skerry.dev/" $container.image | ternary "Never" "IfNotPresent" -}}
{{- $_ := set $container "imagePullPolicy" (.values.pullPolicy | default $policy) -}}
{{- range .values.pullSecrets -}}
{{- $_ := set $pod "imagePullSecrets" (append (default list $pod.imagePullSecrets) (dict "name" .)) -}}
{{- end -}}
{{- end -}}

{{- /* With the default value, each workload keeps the class of its manifest. */ -}}
{{- define "skerry.priority" -}}
{{- $pod := .object.spec.template.spec -}}
{{- $class := .values.priorityClassName -}}
{{- if and $class (ne $class "system-cluster-critical") -}}
{{- $_ := set $pod "priorityClassName" $class -}}
{{- else if eq (toString $class) "" -}}
{{- $_ := unset $pod "priorityClassName" -}}
{{- end -}}
{{- end -}}

{{- define "skerry.fips" -}}
{{- if .values.fips -}}
{{- $container := first .object.spec.template.spec.containers -}}
{{- $_ := set $container "env" (append $container.env (dict "name" "GODEBUG" "value" "fips140=on")) -}}
{{- end -}}
{{- end -}}

{{- /* --set makes numbers and booleans of some texts, but Kubernetes accepts only strings here. */ -}}
{{- define "skerry.podMetadata" -}}
{{- $metadata := .object.spec.template.metadata -}}
{{- $_ := set $metadata "annotations" ($metadata.annotations | default dict) -}}
{{- range $key, $value := .values.podAnnotations -}}
{{- $_ := set $metadata.annotations $key (kindIs "string" $value | ternary $value (toJson $value)) -}}
{{- end -}}
{{- range $key, $value := .values.podLabels -}}
{{- if eq $key "skerry.dev/hold" -}}
{{- fail "podLabels: the registry sets skerry.dev/hold itself; remove this label" -}}
{{- end -}}
{{- if and (hasKey $metadata.labels $key) (ne (get $metadata.labels $key) (toString $value)) -}}
{{- fail (printf "podLabels: the StatefulSet selects its pods by %s; remove this label" $key) -}}
{{- end -}}
{{- $_ := set $metadata.labels $key (kindIs "string" $value | ternary $value (toJson $value)) -}}
{{- end -}}
{{- end -}}

{{- /* The API server accepts a StatefulSet with wrong volumes, and then rejects its pods. So the chart checks them. */ -}}
{{- define "skerry.extraVolumes" -}}
{{- $pod := .object.spec.template.spec -}}
{{- $container := first $pod.containers -}}
{{- $names := list -}}
{{- $paths := list -}}
{{- range $container.volumeMounts }}{{ $names = append $names .name }}{{ $paths = append $paths .mountPath }}{{ end -}}
{{- range .values.extraVolumes -}}
{{- if has .name $names }}{{ fail (printf "extraVolumes: the volume %s already exists; choose another name" .name) }}{{ end -}}
{{- $names = append $names .name -}}
{{- $_ := set $pod "volumes" (append $pod.volumes .) -}}
{{- end -}}
{{- range .values.extraVolumeMounts -}}
{{- if not (has .name $names) }}{{ fail (printf "extraVolumeMounts: unknown volume %s; add it to extraVolumes" .name) }}{{ end -}}
{{- if has (clean .mountPath) $paths }}{{ fail (printf "extraVolumeMounts: %s is already mounted; choose another path" .mountPath) }}{{ end -}}
{{- $paths = append $paths (clean .mountPath) -}}
{{- $_ := set $container "volumeMounts" (append $container.volumeMounts .) -}}
{{- end -}}
{{- end -}}

{{- define "skerry.extraEnv" -}}
{{- $container := first .object.spec.template.spec.containers -}}
{{- range $extra := .values.extraEnv -}}
{{- range $container.env -}}
{{- if eq .name $extra.name }}{{ fail (printf "extraEnv: %s is already set; remove this variable" .name) }}{{ end -}}
{{- end -}}
{{- $_ := set $container "env" (append $container.env $extra) -}}
{{- end -}}
{{- end -}}

{{- /* The setting is a variable, so that a pod has it only together with the volume. */ -}}
{{- define "skerry.objects" -}}
{{- if .values.objects -}}
{{- if hasKey .values.settings "objects-dir" }}{{ fail "objects: remove settings.objects-dir, because the chart sets it" }}{{ end -}}
{{- $pod := .object.spec.template -}}
{{- $container := first $pod.spec.containers -}}
{{- $dir := "/etc/skerry-objects" -}}
{{- $_ := set $pod.spec "volumes" (append $pod.spec.volumes (dict "name" "objects" "secret" (dict "secretName" "skerry-objects"))) -}}
{{- $_ := set $container "volumeMounts" (append $container.volumeMounts (dict "name" "objects" "mountPath" $dir "readOnly" true)) -}}
{{- $_ := set $container "env" (append $container.env (dict "name" "SKERRY_OBJECTS_DIR" "value" $dir)) -}}
{{- $_ := set $pod.metadata.annotations "skerry.dev/objects" (toJson .values.objects | sha256sum) -}}
{{- end -}}
{{- end -}}
