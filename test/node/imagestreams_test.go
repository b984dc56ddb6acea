package node_test

import (
	"strings"
	"testing"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/test/faketime"
)

// A registry that is taken out of its cluster does not keep every change for it from then on.
func TestChangesAreKeptForNobodyWithoutACluster(t *testing.T) {
	faketime.Parallel(t)
	a, _ := startJoinable(t, appliance.Config{Node: "alone"})
	if err := a.Parts().Meta.OpenOutbox(t.Context(), "a cluster that was"); err != nil {
		t.Fatal(err)
	}
	if to, err := closeOutbox(t, a); err != nil || to != "" {
		t.Errorf("changes are kept for %q (%v)", to, err)
	}
}

// Whatever names a registry has outside, in its own cluster it is that of its service, for
// which machines and pods have certificates and logins.
func TestImagesAreCalledByTheRegistrysService(t *testing.T) {
	faketime.Parallel(t)
	a, _ := startJoinable(t, appliance.Config{Names: []string{"alone"}, Kubeconfig: kubeconfig(t, unreachableURL(t))})
	if host := a.Parts().Objects.ImageHost(); !strings.HasPrefix(host, "alone:") {
		t.Errorf("beside a cluster it is %s", host)
	}
	if err := a.Parts().Kubernetes.Registry().Note(t.Context(), resource.Kubernetes{
		Kinds: []string{resource.ConfigKind}, Internal: "registry.svc:5000", Workload: &resource.Workload{Name: "registry"},
	}); err != nil {
		t.Fatal(err)
	}
	if host := a.Parts().Objects.ImageHost(); host != "registry.svc:5000" {
		t.Errorf("in a cluster it is %s", host)
	}
}
