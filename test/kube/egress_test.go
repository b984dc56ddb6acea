//go:build kube

package kube

import (
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"

	networkingv1 "k8s.io/api/networking/v1"
	"sigs.k8s.io/yaml"
)

// egressOf returns the rules of all policies for the registry's pods, because Kubernetes allows their union.
func egressOf(t *testing.T, documents string) (all []networkingv1.NetworkPolicyEgressRule) {
	t.Helper()
	for document := range strings.SplitSeq(documents, "\n---\n") {
		if !strings.Contains(document, "\nkind: NetworkPolicy\n") {
			continue
		}
		var policy networkingv1.NetworkPolicy
		if err := yaml.UnmarshalStrict([]byte(document), &policy); err != nil {
			t.Fatal(err)
		}
		if policy.Spec.PodSelector.MatchLabels["app.kubernetes.io/name"] == "skerry" {
			all = append(all, policy.Spec.Egress...)
		}
	}
	return all
}

func TestTheManualRestrictsEgress(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../appliance/doc/kubernetes-install.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "### Restrict egress")
	blocks := regexp.MustCompile(`(\n    .*)+`).FindAllString(section, 2)
	if len(blocks) != 2 {
		t.Fatal("the section lacks the chart's values or the kustomization")
	}
	values := filepath.Join(t.TempDir(), "values.yaml")
	write(t, values, blocks[0], 0o600)
	ofChart := egressOf(t, rendered(t, "template", "../../packaging/helm", "--kube-version", "1.34", "--values", values))
	var ports []int
	for _, rule := range ofChart {
		if len(rule.To) == 0 {
			t.Fatalf("a rule allows all destinations: %v", ofChart)
		}
		ports = append(ports, rule.Ports[0].Port.IntValue())
	}
	if want := []int{5000, 53, 6443, 443}; !reflect.DeepEqual(ports, want) {
		t.Errorf("the rules are for the ports %v, want %v", ports, want)
	}
	for _, base := range []string{"kubernetes", "openshift"} {
		out, err := buildOverlay(t, "    resources: [PATH/packaging/"+base+"]"+blocks[1])
		if err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		if got := egressOf(t, out); !reflect.DeepEqual(got, ofChart) {
			t.Errorf("%s has the rules %v, but the chart has %v", base, got, ofChart)
		}
	}
}
