package node_test

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/oci/payload"
	"skerry.dev/skerry/appliance/openshift/release/releasetest"
	"skerry.dev/skerry/test/faketime"
)

// obstruct replaces a file with a directory that is not empty, until the caller removes it.
func obstruct(t *testing.T, file string) (remove func()) {
	t.Helper()
	waitFor(t, func() error { return errors.Join(os.RemoveAll(file), os.MkdirAll(filepath.Join(file, "x"), 0o700)) })
	return func() {
		if err := os.RemoveAll(file); err != nil {
			t.Fatal(err)
		}
	}
}

func TestAFailedCollectionIsAProblem(t *testing.T) {
	faketime.Parallel(t)
	w := watch(t, appliance.Config{})
	content := []byte("garbage")
	w.push("team/app", "1", content)
	w.want(http.StatusAccepted, http.MethodDelete, "/v2/team/app/manifests/"+digestOf(manifestOf(content)), "", nil)
	remove := obstruct(t, blobFile(w.data, content))
	for _, want := range []int{1, 0} {
		if _, err := w.client().Collect(t.Context(), api.CollectRequest{Now: true}); (err != nil) != (want == 1) {
			t.Fatalf("collect: %v, want %d failures", err, want)
		}
		w.agree(want, problem.CollectionFails)
		remove()
	}
}

func TestFailedPruningAndRetentionAreProblems(t *testing.T) {
	faketime.Parallel(t)
	w := watch(t, appliance.Config{})
	w.pushPart("old", "a")
	w.pushPart("new", "b")
	w.pushPart("untagged", "") // a job that would delete nothing reads no release
	w.apply(retentionHead + `  - {repositories: [site/parts], tags: ["*"], keep: {mostRecentlyPushedCount: 1}}`)
	const pruner = "apiVersion: imageregistry.operator.openshift.io/v1\nkind: ImagePruner\nmetadata: {name: cluster}\n"
	w.apply(pruner + "spec: {suspend: false}")
	unreadable := w.pushMade("site/release", "1", releasetest.NewImage(t, "amd64",
		map[string]string{payload.Label: "4.20.1"}, map[string]string{payload.References: "{"}))
	run := func(want int) {
		_, errPrune := w.client().Prune(t.Context(), api.PruneRequest{Held: true, KeepYoungerThan: new(time.Duration)})
		_, errRetain := w.client().Retain(t.Context(), api.RetentionRequest{})
		t.Log(errPrune, errRetain)
		w.agree(want, problem.PruningFails, problem.RetentionFails)
	}
	run(1)
	w.apply(pruner + "spec: {suspend: true}")
	w.agree(0, problem.PruningFails)
	w.apply(pruner + "spec: {suspend: false}")
	run(1)
	w.stop()
	w.node = startWithMetrics(t, appliance.Config{Data: w.data, HealthTime: 100 * time.Millisecond})
	for _, reason := range []problem.Reason{problem.PruningFails, problem.RetentionFails} {
		if !slices.ContainsFunc(w.problems(), func(p problem.Problem) bool { return p.Reason == reason }) {
			t.Errorf("the restart has ended %s", reason)
		}
	}
	w.want(http.StatusAccepted, http.MethodDelete, "/v2/site/release/manifests/"+unreadable.Digest.String(), "", nil)
	run(0)
}

func TestADeletedImageIsNotReportedAsDamaged(t *testing.T) {
	faketime.Parallel(t)
	w := watch(t, appliance.Config{})
	content := []byte("layer")
	w.push("team/app", "1", content)
	if err := os.WriteFile(blobFile(w.data, content), []byte("wrong"), 0o600); err != nil {
		t.Fatal(err)
	}
	for range 2 { // the second scrub does not find the file
		w.want(http.StatusOK, http.MethodPost, api.Prefix+"/scrub", "application/json", []byte("{}"))
	}
	check := func(want int) {
		for _, name := range []string{"skerry_scrub_damaged_blobs", "skerry_scrub_missing_blobs"} {
			if got := w.metric(name); got != float64(want) {
				t.Fatalf("%s is %v, want %d", name, got, want)
			}
		}
		w.agree(want, problem.BlobsDamaged)
		w.agree(0, problem.BlobFilesMissing)
	}
	check(1)
	w.want(http.StatusAccepted, http.MethodDelete, "/v2/team/app/manifests/"+digestOf(manifestOf(content)), "", nil)
	check(0)
	if err := w.client().Undelete(t.Context(), api.UndeleteRequest{Repository: "team/app", Tag: "1"}); err != nil {
		t.Fatal(err)
	}
	check(1)
}

func TestAFailingScrubIsAProblem(t *testing.T) {
	faketime.Parallel(t)
	w := watch(t, appliance.Config{ScrubPeriod: 400 * time.Millisecond})
	w.push("team/app", "1", []byte("layer"))
	dir, aside := filepath.Dir(blobFile(w.data, []byte("layer"))), filepath.Join(t.TempDir(), "aside")
	if err := errors.Join(os.Rename(dir, aside), os.Symlink(dir, dir)); err != nil {
		t.Fatal(err)
	}
	w.agree(1, problem.ScrubFails)
	if err := errors.Join(os.Remove(dir), os.Rename(aside, dir)); err != nil {
		t.Fatal(err)
	}
	w.agree(0, problem.ScrubFails)
}

func TestAnOverdueScrubIsAProblem(t *testing.T) {
	faketime.Parallel(t)
	cfg := appliance.Config{Data: t.TempDir(), MaintenanceWindows: closedWindow()}
	start(t, cfg).stop()
	last := []byte(`{"done":"2020-01-01T00:00:00Z"}`)
	if err := os.WriteFile(filepath.Join(cfg.Data, "scrub"), last, 0o600); err != nil {
		t.Fatal(err)
	}
	w := watch(t, cfg)
	w.agree(1, problem.ScrubOverdue)
	w.want(http.StatusOK, http.MethodPost, api.Prefix+"/scrub", "application/json", []byte("{}"))
	w.agree(0, problem.ScrubOverdue)
}

func TestFailingCheckpointsAreAProblem(t *testing.T) {
	faketime.Parallel(t)
	w := watch(t, appliance.Config{})
	waitFor(t, func() error { // a running checkpoint would rename the obstacle
		return w.a.Parts().Meta.Checkpoint(0, nil)
	})
	remove := obstruct(t, filepath.Join(w.data, "meta", "CURRENT.tmp"))
	w.push("team/app", "1", []byte("a change"))
	w.agree(1, problem.CheckpointsFail)
	remove()
	w.agree(0, problem.CheckpointsFail)
}

func TestAFullQuotaIsAProblem(t *testing.T) {
	faketime.Parallel(t)
	w := watch(t, appliance.Config{})
	for _, tag := range []string{"1", "2", "3", "4", "5"} {
		w.push("team/app", tag, []byte("layer"))
	}
	w.quota("{openshift.io/image-tags: 5}")
	w.agree(1, problem.QuotaUsedUp)
	w.quota("{openshift.io/image-tags: 6}")
	w.agree(1, problem.QuotaHigh)
	w.quota("{openshift.io/image-tags: 7}")
	w.agree(0, problem.QuotaHigh, problem.QuotaUsedUp)
}

func TestAClusterDoesNotReportADeletedImageAsLost(t *testing.T) {
	faketime.Parallel(t)
	var data [3]string
	nodes, client, password := startThree(t, func(i int, c *appliance.Config) { data[i] = c.Data })
	n := &node{t: t, a: nodes[0], url: "https://" + nodes[0].Addr().String(), password: password, over: client}
	content := []byte("layer")
	n.push("team/app", "1", content)
	await := func(what string, want bool) {
		eventually(t, what, func() bool {
			for i, a := range nodes { // repeated, because a copy may still arrive
				n.noError(os.RemoveAll(blobFile(data[i], content)))
				a.Parts().Storage.Lost(t.Context(), digest.FromBytes(content))
			}
			n.a.Parts().Storage.Copies.Rescan()
			return slices.ContainsFunc(n.problems(), problem.BlobsLost.New("").Same) == want
		})
	}
	await("the layer is lost", true)
	n.want(http.StatusAccepted, http.MethodDelete, "/v2/team/app/manifests/"+digestOf(manifestOf(content)), "", nil)
	await("the deletion ends the problem", false)
}
