package node_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/test/faketime"
)

const (
	prunerPath = "/apis/imageregistry.operator.openshift.io/v1/imagepruners/cluster"
	prunerHead = "apiVersion: imageregistry.operator.openshift.io/v1\nkind: ImagePruner\nmetadata: {name: cluster}\n"
	// prunerBefore is the ImagePruner that earlier versions have stored by themselves.
	prunerBefore = `{"kind":"ImagePruner","apiVersion":"imageregistry.operator.openshift.io/v1",` +
		`"metadata":{"name":"cluster","uid":"1","generation":1,"creationTimestamp":"2026-01-01T00:00:00Z"},` +
		`"spec":{"schedule":"","suspend":false,"keepTagRevisions":3,"successfulJobsHistoryLimit":3,` +
		`"failedJobsHistoryLimit":3,"ignoreInvalidImageReferences":true,"logLevel":"Normal"},"status":{}}`
)

// suspended says whether the pruner runs by itself.
func (n *node) suspended() bool {
	n.t.Helper()
	return strings.Contains(n.want(http.StatusOK, http.MethodGet, prunerPath, "", nil), `"suspend":true`)
}

func TestNothingIsPrunedByARuleThatNobodySet(t *testing.T) {
	faketime.Parallel(t)
	cfg := appliance.Config{Data: t.TempDir() + "/data"}
	n := start(t, cfg)
	if !n.suspended() {
		t.Error("a new registry prunes by itself")
	}
	if err := putObject(t, n.a, resource.PrunerKind, prunerBefore); err != nil {
		t.Fatal(err)
	}
	if !n.suspended() {
		t.Error("the default of an earlier version is in force")
	}
	n.stop()

	n = start(t, cfg)
	doc, err := storedObject(n.a, resource.PrunerKind)
	if err != nil || !strings.Contains(doc, `"suspend":true`) {
		t.Errorf("a node of an earlier version would prune by %s, %v", doc, err)
	}
	// What somebody applies counts, whatever it says, and over a restart.
	for _, spec := range []string{"{}", "{suspend: true}", "{suspend: false}"} {
		if r := n.apply(prunerHead + "spec: " + spec); r.Result != "configured" {
			t.Errorf("%s: %s, want configured", spec, r.Result)
		}
		if want := strings.Contains(spec, "true"); n.suspended() != want {
			t.Errorf("%s: suspended %v", spec, !want)
		}
	}
	n.stop()
	n = start(t, cfg)
	if n.suspended() {
		t.Error("an applied ImagePruner is forgotten")
	}
	n.want(http.StatusOK, http.MethodPost, api.Prefix+"/objects/delete", "application/json",
		[]byte(`{"kind": "ImagePruner", "name": "cluster"}`))
	if !n.suspended() {
		t.Error("the pruner runs by itself after its object was deleted")
	}
}

func TestThePrunerRunsInAClusterOnlyByItsObject(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir() + "/data", Kubeconfig: kubeconfig(t, unreachableURL(t))})
	n.noError(takeObject(t, n.a, strings.Replace(prunerBefore, `"suspend":false`, `"suspend":true`, 1)))
	if s := n.pruning(); s.Active || !s.Unset {
		t.Errorf("with the default object: %+v", s)
	}

	n.noError(takeObject(t, n.a, prunerBefore)) // as OpenShift's operator creates it
	if n.suspended() {
		t.Error("the cluster's own object does not apply")
	}
}

func (n *node) pruning() api.PruningStatus {
	n.t.Helper()
	s, err := n.client().Status(n.t.Context())
	if err != nil {
		n.t.Fatal(err)
	}
	return s.Pruning
}

func TestStatusSaysWhatThePrunerWillDelete(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir() + "/data"})
	n.push("team/app", "v1", []byte("old"))
	n.push("team/app", "v1", []byte("new"))
	loose := digest.FromBytes(manifestOf([]byte("loose")))
	n.push("team/app", loose.String(), []byte("loose"))
	if s := n.pruning(); s.Active || !s.Unset || s.Next != nil || s.Manifests != 0 || s.Error != "" {
		t.Errorf("without an ImagePruner: %+v", s)
	}
	n.apply(prunerHead + "spec: {keepTagRevisions: 1, keepYoungerThanDuration: 1s, schedule: '0 0 1 1 *'}")
	s := n.pruning()
	if !s.Active || s.Unset || s.Next == nil || s.Revisions != 1 || s.Manifests != 2 || s.KeepTagRevisions != 1 ||
		!slices.Contains(s.Images, "team/app@"+loose.String()) {
		t.Errorf("with an ImagePruner: %+v", s)
	}
	n.apply(prunerHead + "spec: {suspend: true}")
	if s := n.pruning(); s.Active || s.Unset || s.Manifests != 0 {
		t.Errorf("suspended: %+v", s)
	}
}
