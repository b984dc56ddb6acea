{{- /* What values and cluster make of one object. Each gets them with the object, and prints nothing.
After helm upgrade --reuse-values, a value that the earlier chart did not have is missing. */ -}}

{{- define "skerry.StatefulSet" -}}
{{- $spec := .object.spec -}}
{{- $pod := $spec.template -}}
{{- $node := first $pod.spec.containers -}}
{{- $claim := first $spec.volumeClaimTemplates -}}
{{- if .assignsUsers }}{{ $_ := set $pod.spec "securityContext" (omit $pod.spec.securityContext "runAsUser" "runAsGroup" "fsGroup") }}{{ end -}}
{{- $now := lookup "apps/v1" "StatefulSet" .object.metadata.namespace .object.metadata.name -}}
{{- with include "skerry.replicas" (dict "now" $now "values" .values) -}}
{{- $_ := set $spec "replicas" (int .) -}}
{{- $_ := set $.object.metadata "annotations" (dict "skerry.dev/replicas" (toString $.values.replicas | default "none")) -}}
{{- end -}}
{{- with .values -}}
{{- $_ := set $claim.spec.resources.requests "storage" .storage.size -}}
{{- if .storage.class }}{{ $_ := set $claim.spec "storageClassName" .storage.class }}{{ end -}}
{{- include "skerry.image" $ -}}
{{- include "skerry.priority" $ -}}
{{- include "skerry.fips" $ -}}
{{- include "skerry.podMetadata" $ -}}
{{- include "skerry.objects" $ -}}
{{- include "skerry.extraVolumes" $ -}}
{{- include "skerry.extraEnv" $ -}}
{{- if .resources }}{{ $_ := set $node "resources" .resources }}{{ else }}{{ $_ := unset $node "resources" }}{{ end -}}
{{- if .affinity }}{{ $_ := set $pod.spec "affinity" .affinity }}{{ end -}}
{{- if .nodeSelector }}{{ $_ := set $pod.spec "nodeSelector" .nodeSelector }}{{ end -}}
{{- if .tolerations }}{{ $_ := set $pod.spec "tolerations" .tolerations }}{{ end -}}
{{- range $pod.spec.topologySpreadConstraints -}}
{{- if and (eq .topologyKey "topology.kubernetes.io/zone") (eq $.values.zones "require") -}}
{{- $_ := set . "whenUnsatisfiable" "DoNotSchedule" -}}
{{- end -}}
{{- end -}}
{{- range $node.env -}}
{{- if eq .name "SKERRY_NAME" -}}
{{- $_ := set . "value" (join "," (compact (concat (list .value $.values.ingress.host) $.values.names))) -}}
{{- end -}}
{{- end -}}
{{- /* Other settings are other pods. */ -}}
{{- $_ := set $pod.metadata.annotations "skerry.dev/settings" (toJson .settings | sha256sum) -}}
{{- end -}}
{{- /* A field that the Config sets stays as it is. Otherwise the registry would undo the change, and replace its pods twice. */ -}}
{{- if $now -}}
{{- $configured := include "skerry.configured" (dict "now" $now "apis" .apis) | splitList " " -}}
{{- $running := $now.spec.template.spec -}}
{{- if has "resources" $configured }}{{ $_ := set $node "resources" (first $running.containers).resources }}{{ end -}}
{{- range $field := without $configured "resources" -}}
{{- if not (hasKey $running $field) -}}
{{- $_ := unset $pod.spec $field -}}
{{- else if hasKey $pod.spec $field -}}
{{- $_ := set $pod.spec $field (get $running $field) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{- define "skerry.Service" -}}
{{- if ne (toString .object.spec.clusterIP) "None" -}}
{{- $_ := set .object.spec "type" .values.service.type -}}
{{- with .values.service.clusterIP }}{{ $_ := set $.object.spec "clusterIP" . }}{{ end -}}
{{- with .values.service.nodePort -}}
{{- if eq $.values.service.type "ClusterIP" }}{{ fail "service.nodePort: also set service.type to NodePort or LoadBalancer" }}{{ end -}}
{{- $_ := set (first $.object.spec.ports) "nodePort" (int .) -}}
{{- end -}}
{{- $policy := .values.service.externalTrafficPolicy | default (ternary "Local" "" (eq .values.service.type "LoadBalancer")) -}}
{{- if and $policy (ne .values.service.type "ClusterIP") }}{{ $_ := set .object.spec "externalTrafficPolicy" $policy }}{{ end -}}
{{- $_ := set .object.metadata "annotations" (merge (deepCopy .values.service.annotations) .object.metadata.annotations) -}}
{{- end -}}
{{- end -}}

{{- define "skerry.ConfigMap" -}}
{{- $file := fromYaml (get .object.data "skerry.yaml") -}}
{{- $_ := set .object.data "skerry.yaml" (toYaml (merge (deepCopy .values.settings) $file)) -}}
{{- end -}}

{{- define "skerry.NetworkPolicy" -}}
{{- $rules := .values.egress | default (list dict) -}}
{{- $allowsAll := has dict $rules -}}
{{- if and (eq .object.metadata.name "skerry") (not $allowsAll) -}}
{{- $needed := (fromYaml (include "skerry.file" (list .files "base/egress/policy.yaml"))).spec.egress -}}
{{- $_ := set .object.spec "egress" (concat $needed $rules) -}}
{{- end -}}
{{- end -}}

{{- define "skerry.DaemonSet" -}}
{{- include "skerry.image" . -}}
{{- include "skerry.priority" . -}}
{{- include "skerry.fips" . -}}
{{- $pod := .object.spec.template.spec -}}
{{- $container := first $pod.containers -}}
{{- with .values.machines -}}
{{- $runtime := .runtime | default "containerd" -}}
{{- if and .mirrors (eq $runtime "cri-o") }}{{ fail "machines.mirrors is not for cri-o: run skerry node-config on the machines instead" }}{{ end -}}
{{- $args := append $container.args (print "--runtime=" $runtime) -}}
{{- range .mirrors }}{{ $args = append $args (print "--mirror=" .) }}{{ end -}}
{{- if .noFallback -}}
{{- if or (not .mirrors) (has "*" .mirrors) }}{{ fail "machines.noFallback needs the name of each registry in machines.mirrors, and not *" }}{{ end -}}
{{- $args = append $args "--no-fallback" -}}
{{- end -}}
{{- with .host }}{{ $args = append $args (print "--host=" .) }}{{ end -}}
{{- $_ := set $container "args" $args -}}
{{- $_ := mergeOverwrite $pod.nodeSelector (.nodeSelector | default dict) -}}
{{- $dirs := dict "containerd" "/etc/containerd" "cri-o" "/etc/containers" -}}
{{- $dir := get $dirs $runtime | default (printf "/var/lib/rancher/%s/agent/etc/containerd" $runtime) -}}
{{- range $pod.volumes }}{{ $_ := set .hostPath "path" (replace "/etc/containerd" $dir .hostPath.path) }}{{ end -}}
{{- range $container.volumeMounts }}{{ $_ := set . "mountPath" (replace "/etc/containerd" $dir .mountPath) }}{{ end -}}
{{- end -}}
{{- end -}}
