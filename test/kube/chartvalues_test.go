//go:build kube

package kube

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"skerry.dev/skerry/test/kube/plane"
)

// chartValues renders the chart without a cluster. The output, or the error, must have a text.
func chartValues(t *testing.T, packaging string) {
	for _, c := range []struct{ values, want string }{
		{"image=", "imagePullPolicy: Never"},
		{"image=skerry.dev/skerry:2", "imagePullPolicy: Never"},
		{"image=registry.example/skerry:2", "imagePullPolicy: IfNotPresent"},
		// After --reuse-values, the values that an earlier chart did not have are missing.
		{"machines=null,priorityClassName=null,podLabels=null", "priorityClassName: system-cluster-critical"},
		{"machines.enabled=true,machines.runtime=rke2", "path: /var/lib/rancher/rke2/agent/etc/containerd/certs.d"},
		{"machines.enabled=true,machines.mirrors={far.test},machines.noFallback=true", "- --no-fallback"},
		{"machines.enabled=true", "serviceAccountName: images-machines"},
		{"machines.enabled=true", "resourceNames:\n  - images-machines"},
		{"triggers={team,*}", `"*" is not a valid namespace`},
		{"triggers=team", "array"},
		{"egress=null", "egress:\n  - {}"},
		{"egress[0].port=443", "not allowed"},
		{"fips=true", "value: fips140=on"},
		{"service.clusterIP=10.96.0.50", "clusterIP: 10.96.0.50"},
		{"service.nodePort=30500", "also set service.type"},
		{`podLabels.skerry\.dev/hold=all`, "remove this label"},
		{`podLabels.app\.kubernetes\.io/name=other`, "remove this label"},
		{"extraEnv[0].name=TMPDIR,extraEnv[0].value=/scratch", "value: /scratch"},
		{"objects[0].apiVersion=v1,objects[0].kind=ConfigMap", "secretName: skerry-objects"},
		{"objects[0].apiVersion=v1,objects[0].kind=ConfigMap", "skerry.dev/objects: "},
		{"objects[0].apiVersion=v1,objects[0].kind=ConfigMap,settings.objects-dir=/a", "remove settings.objects-dir"},
		{"objects[0].kind=User", "apiVersion"},
		{"extraEnv[0].name=SKERRY_PEERS", "remove this variable"},
		{"extraVolumes[0].name=data", "choose another name"},
		{"extraVolumeMounts[0].name=typo,extraVolumeMounts[0].mountPath=/a", "add it to extraVolumes"},
		{"extraVolumeMounts[0].name=data,extraVolumeMounts[0].mountPath=/etc/skerry/", "choose another path"},
	} {
		out, err := exec.CommandContext(t.Context(), "helm", "template", filepath.Join(packaging, "helm"),
			"--namespace", "images", "--kube-version", "1.34", "--set", c.values).CombinedOutput()
		if !strings.Contains(string(out), c.want) {
			t.Errorf("%s: the output lacks %q: %v\n%.1000s", c.values, c.want, err, out)
		}
	}
}

// twoReleases installs a registry as Argo CD does, and a second one with Helm.
func twoReleases(t *testing.T, p *plane.Plane, packaging string) {
	helm := func(verb, namespace string, args ...string) string {
		restricted(p, namespace)
		return rendered(t, append([]string{
			verb, "any", filepath.Join(packaging, "helm"), "--namespace", namespace, "--kubeconfig", p.Admin,
			"--set", "machines.enabled=true,machines.namespace=kube-system",
		}, args...)...)
	}
	file := filepath.Join(t.TempDir(), "all.yaml")
	write(t, file, helm("template", "first", "--kube-version", "1.34"), 0o600)
	p.Kubectl("apply", "--server-side", "--filename", file)
	p.Kubectl("scale", "statefulset/skerry", "--namespace", "first", "--replicas", "3")
	helm("install", "second")
	p.Kubectl("diff", "--server-side", "--filename", file) // it fails if a sync would change anything
}
