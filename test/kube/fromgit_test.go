//go:build kube

package kube

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"skerry.dev/skerry/test/kube/plane"
	"skerry.dev/skerry/test/skerry"
)

func TestOnlyADeletionInTheSameClusterResetsObjects(t *testing.T) {
	t.Parallel()
	first := plane.Start(t)
	file := kubeconfig(t, first)
	o := openshift(t, first)
	s := newSite(t, first, skerry.Options{Args: []string{"--kubeconfig", file}})
	o.condition(configKind, "Available", "True", "Ready")

	const marked = `{"metadata": {"labels": {"kustomize.toolkit.fluxcd.io/name": "site"}}, "spec": `
	o.set(imageKind, marked+`{"registrySources": {"blockedRegistries": ["a.test"], "insecureRegistries": ["b.test"]}}}`)
	o.set(prunerKind, marked+`{"suspend": true, "keepTagRevisions": 0, "keepYoungerThanDuration": "720h"}}`)
	o.set(configKind, marked+`{"readOnly": true}}`)
	o.becomes(configKind, ".status.observedGeneration", o.get(configKind, ".metadata.generation"))

	second := plane.Start(t)
	s.Options.Args = []string{"--kubeconfig", kubeconfig(t, second)}
	o = openshift(t, second)
	s.Restart()
	o.condition(prunerKind, "Scheduled", "False", "Suspended")
	o.becomes(prunerKind, ".spec.keepTagRevisions", "0")
	o.becomes(configKind, ".spec.readOnly", "true")
	o.becomes(configKind, ".metadata.labels", "")

	s.Kill()
	o.Kubectl("delete", imageKind, prunerKind, configKind)
	s.Restart()
	s.pushGets(http.StatusAccepted)
	o.becomes(prunerKind, ".spec['suspend','keepTagRevisions','keepYoungerThanDuration']", "true 3 720h")
	o.becomes(imageKind, ".spec.registrySources", `{"blockedRegistries":["a.test"]}`)

	t.Run("default catalogs are turned off", func(t *testing.T) { objects{t, second}.patchDefaultCatalogs() })
}

// patchDefaultCatalogs runs the command that node-config prints, without and with the marketplace.
func (o objects) patchDefaultCatalogs() {
	printed, err := os.ReadFile("../../appliance/nodeconfig/testdata/releases-openshift.txt")
	if err != nil {
		o.t.Fatal(err)
	}
	command := regexp.MustCompile(`oc patch clustercatalog .*`).FindString(string(printed))

	o.CRDs("clustercatalogs.olm.operatorframework.io")
	for _, name := range []string{"openshift-redhat-operators", "openshift-redhat-marketplace"} {
		o.Apply(`{"apiVersion": "olm.operatorframework.io/v1", "kind": "ClusterCatalog", "metadata": {"name": "` + name +
			`"}, "spec": {"source": {"type": "Image", "image": {"ref": "registry.example/index:1"}}}}`)
		cmd := exec.CommandContext(o.t.Context(), "sh", "-c", command)
		cmd.Env = append(os.Environ(), "KUBECONFIG="+o.Admin)
		if out, err := cmd.CombinedOutput(); err != nil {
			o.t.Fatalf("%s: %v: %s", command, err, out)
		}
		o.becomes("clustercatalog/"+name, ".spec.availabilityMode", "Unavailable")
	}
}

func TestACopyOfTheChartWorksBelowAParent(t *testing.T) {
	t.Parallel()
	for _, missing := range []string{"", "base/kustomization.yaml", "base/statefulset.yaml", "crds/configs.yaml"} {
		parent := t.TempDir()
		chart := filepath.Join(parent, "charts", "skerry")
		write(t, filepath.Join(parent, "Chart.yaml"), `{apiVersion: v2, name: site, version: 1.0.0,
  dependencies: [{name: skerry, version: "*", condition: skerry.enabled}]}`, 0o600)
		if err := os.CopyFS(chart, os.DirFS("../../packaging/helm")); err != nil {
			t.Fatal(err)
		}
		want := "# WARNING: the machines can pull" // above the StatefulSet, because Helm drops the notes of a subchart
		if missing != "" {
			want = missing + " is missing"
			if err := os.Remove(filepath.Join(chart, missing)); err != nil {
				t.Fatal(err)
			}
		}

		out, err := exec.CommandContext(t.Context(), "helm", "template", parent, "--kube-version", "1.34",
			"--set", "skerry.enabled=true,skerry.names={a.test},skerry.image=a.test/skerry:1").CombinedOutput()
		if !strings.Contains(string(out), want) {
			t.Errorf("the output lacks %q: %v: %s", want, err, out)
		}
	}
}
