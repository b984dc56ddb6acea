//go:build kube

package kube

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"skerry.dev/skerry/test/kube/plane"
	"skerry.dev/skerry/test/skerry"
)

// TestTheManifestsAreAccepted has the API server check all that packaging can make. test/kubelet runs the pods.
func TestTheManifestsAreAccepted(t *testing.T) {
	t.Parallel()
	p := plane.Start(t)
	packaging := filepath.Join(skerry.ModuleRoot(t), "packaging")
	t.Run("the overlay for OpenShift is accepted", func(t *testing.T) {
		for _, name := range []string{"openshift-image-registry", "openshift-config", "openshift-config-managed"} {
			restricted(p, name)
		}
		accepted(t, p, p.Kubectl("kustomize", filepath.Join(packaging, "openshift")))
	})
	t.Run("a kustomization of one's own is accepted", func(t *testing.T) { kustomized(t, p, packaging) })
	t.Run("pods notice a missing policy for holds", func(t *testing.T) { holdPolicy(t, p, packaging) })
	t.Run("what the chart makes is accepted", func(t *testing.T) { charts(t, p, packaging) })
	t.Run("an upgrade of the chart leaves the number of nodes alone", func(t *testing.T) { upgraded(t, p, packaging) })
	t.Run("values take effect, or are rejected", func(t *testing.T) { chartValues(t, packaging) })
	t.Run("two releases share a cluster", func(t *testing.T) { twoReleases(t, p, packaging) })
	t.Run("triggers work only in the listed namespaces", func(t *testing.T) { limitedTriggers(t, p, packaging) })
}

// restricted makes a namespace where pods may as little as can be asked of them.
func restricted(p *plane.Plane, name string) {
	p.Apply(fmt.Sprintf(`{"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": %q, "labels":
		{"pod-security.kubernetes.io/enforce": "restricted"}}}`, name))
}

// kustomized is what kubernetes-install.md says to write.
func kustomized(t *testing.T, p *plane.Plane, packaging string) {
	t.Helper()
	dir := t.TempDir()
	path, err := filepath.Rel(dir, packaging)
	if err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Join(dir, "skerry.yaml"), "log-level: debug\n", 0o600)
	write(t, filepath.Join(dir, "kustomization.yaml"), strings.ReplaceAll(`
resources: [PATH/kubernetes]
images: [{name: skerry.dev/skerry, newName: registry.example/skerry, newTag: "1"}]
components: [PATH/kubernetes/pull, PATH/kubernetes/three]
configMapGenerator:
  - {name: skerry, namespace: skerry, behavior: replace, files: [skerry.yaml]}
patches:
  - target: {kind: StatefulSet}
    patch: |-
      - {op: replace, path: /spec/volumeClaimTemplates/0/spec/resources/requests/storage, value: 500Gi}
`, "PATH", path), 0o600)
	restricted(p, "skerry") // a dry run makes none
	documents := p.Kubectl("kustomize", dir)
	accepted(t, p, documents)
	for _, want := range []string{
		"replicas: 3", "image: registry.example/skerry:1", "SKERRY_EXPECT\n          value: \"3\"",
		"log-level: debug", "storage: 500Gi", "imagePullPolicy: IfNotPresent",
		"sync-options: Prune=false,Delete=false", "fluxcd.io/prune: disabled",
	} {
		if !strings.Contains(documents, want) {
			t.Errorf("there is no %q", want)
		}
	}
}

// accepted has the API server check documents strictly, and a pod of their StatefulSet by the
// rules for restricted pods. What they name has to be among them.
func accepted(t *testing.T, p *plane.Plane, documents string) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "all.yaml")
	write(t, file, documents, 0o600)
	dry := []string{"--dry-run=server", "--validate=strict", "--output", "json", "--filename", file}
	var list struct{ Items []json.RawMessage }
	if err := json.Unmarshal([]byte(p.Kubectl(append([]string{"apply"}, dry...)...)), &list); err != nil {
		t.Fatal(err)
	}
	closed(t, list.Items)
	selected(t, list.Items)
	pods := 0
	for _, item := range list.Items {
		var set struct {
			Kind     string
			Metadata struct{ Namespace string }
			Spec     struct{ Template map[string]any }
		}
		if err := json.Unmarshal(item, &set); err != nil {
			t.Fatal(err)
		}
		if set.Kind != "StatefulSet" {
			continue
		}
		pods++
		pod := set.Spec.Template
		pod["apiVersion"], pod["kind"] = "v1", "Pod"
		pod["metadata"] = map[string]string{"name": "one", "namespace": set.Metadata.Namespace}
		spec := pod["spec"].(map[string]any)
		spec["serviceAccountName"] = "default" // this one is not there yet
		spec["volumes"] = append(spec["volumes"].([]any), map[string]any{"name": "data", "emptyDir": map[string]any{}})
		b, err := json.Marshal(pod)
		if err != nil {
			t.Fatal(err)
		}
		write(t, file, string(b), 0o600)
		p.Kubectl(append([]string{"create"}, dry...)...)
	}
	if pods != 1 {
		t.Errorf("there are %d StatefulSets", pods)
	}
}

// closed fails if documents give rights to an account that they do not make, which could be
// anybody's, or have images begin with the name of a Service that there is not.
func closed(t *testing.T, items []json.RawMessage) {
	t.Helper()
	type object struct {
		Kind     string
		Metadata struct{ Name, Namespace string }
		Subjects []struct{ Kind, Name, Namespace string }
		Spec     struct {
			Template struct{ Spec corev1.PodSpec }
		}
	}
	there, named := map[string]bool{}, []string{}
	for _, item := range items {
		var o object
		if err := json.Unmarshal(item, &o); err != nil {
			t.Fatal(err)
		}
		there[o.Kind+" "+o.Metadata.Name+"."+o.Metadata.Namespace+".svc"] = true
		for _, s := range o.Subjects {
			if s.Kind == "ServiceAccount" {
				named = append(named, s.Kind+" "+s.Name+"."+s.Namespace+".svc")
			}
		}
		for _, c := range o.Spec.Template.Spec.Containers {
			for _, e := range c.Env {
				if e.Name == "SKERRY_NAME" {
					name, _, _ := strings.Cut(strings.ReplaceAll(e.Value, "$(NAMESPACE)", o.Metadata.Namespace), ",")
					named = append(named, "Service "+name)
				}
			}
		}
	}
	for _, name := range named {
		if !there[name] {
			t.Errorf("there is no %s", name)
		}
	}
}

// selected fails if a Service, a guard or a constraint is not for the pods of the StatefulSet, or
// these are not spread over machines and zones. On OpenShift, the Config spreads them.
func selected(t *testing.T, items []json.RawMessage) {
	t.Helper()
	type object struct {
		Kind     string
		Metadata struct{ Name string }
		Spec     struct {
			Selector    json.RawMessage
			PodSelector json.RawMessage
			Template    corev1.PodTemplateSpec
		}
	}
	var pods map[string]string
	want, selectors := 7, map[string]map[string]string{}
	for _, item := range items {
		var o object
		if err := json.Unmarshal(item, &o); err != nil {
			t.Fatal(err)
		}
		var by struct{ MatchLabels map[string]string }
		var err error
		switch o.Kind {
		case "Service":
			err = json.Unmarshal(o.Spec.Selector, &by.MatchLabels)
		case "NetworkPolicy":
			if o.Metadata.Name == "image-pruner-networkpolicy" { // for the pods of the CronJob
				continue
			}
			err = json.Unmarshal(o.Spec.PodSelector, &by)
		case "PodDisruptionBudget":
			err = json.Unmarshal(o.Spec.Selector, &by)
		case "StatefulSet":
			pods = o.Spec.Template.Labels
			if o.Metadata.Name == "image-registry" {
				want = 5
			}
			for _, c := range o.Spec.Template.Spec.TopologySpreadConstraints {
				selectors[c.TopologyKey] = c.LabelSelector.MatchLabels
			}
			continue
		default:
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		selectors[o.Kind+" "+o.Metadata.Name] = by.MatchLabels
	}
	spread := selectors[corev1.LabelHostname] != nil && selectors[corev1.LabelTopologyZone] != nil
	if len(selectors) != want || spread != (want == 7) {
		t.Errorf("pods are selected by %v", selectors)
	}
	for what, labels := range selectors {
		for k, v := range labels {
			if pods[k] != v {
				t.Errorf("%s is for pods with %s=%s, which these are not", what, k, v)
			}
		}
	}
}
