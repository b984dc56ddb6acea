package console_test

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

func TestDiskIsFreedAfterALook(t *testing.T) {
	w, as := team(t)
	w.status.Pruning.Retention = &api.RetentionStatus{Rules: 1}
	_, text, _ := as["admin"].get("/console/disk/")
	for _, want := range []string{
		"60% of 100 B in use. Uploads are rejected at 90%.", "Preview", "payments/ledger",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("the page does not say %q", want)
		}
	}
	for _, step := range []struct{ do, did, says, next string }{
		{"collect", "collect", "Freed 3.0 GiB.", ""},
		{"free", "collect now (dry run)", "This would free 3.0 GiB.", "free-now"},
		{"free-now", "collect now", "Freed 3.0 GiB.", ""},
		{"retention", "retain (dry run)", `href="/console/images/web/shop:pr-1"`, "retention-now"},
		{"retention-now", "retain", "Deleted 1 tag.", ""},
	} {
		text := as["admin"].follow("/console/disk/", url.Values{"do": {step.do}})
		if did := w.did.taken(); did != step.did {
			t.Errorf("%s did %q", step.do, did)
		}
		if !strings.Contains(text, step.says) || strings.Contains(text, `name="do" value=`) != (step.next != "") ||
			!strings.Contains(text, step.next) {
			t.Errorf("%s: the page does not say %q with the button %q:\n%s", step.do, step.says, step.next, text)
		}
		if strings.Contains(text, "<script>alert") || strings.Contains(text, "2.14.0") != (step.do == "retention") {
			t.Errorf("%s: the page has a script, or is wrong about kept tags:\n%s", step.do, text)
		}
	}
	if _, text, _ = as["admin"].get("/console/disk/"); strings.Count(text, `href="/console/jobs/1-`) != 5 {
		t.Error("the page does not list what was started there")
	}
}

func (*operations) Object(_ context.Context, kind, _ string) ([]byte, error) {
	if kind != resource.PrunerKind {
		return nil, meta.ErrNotFound
	}
	return resource.DefaultPruner()
}

func (o *operations) ApplyObject(_ context.Context, q api.ApplyRequest, _ string) (api.Applied, error) {
	o.add(rehearsed("apply", q.DryRun))
	return api.Applied{Result: "created"}, nil
}

func (o *operations) Prune(_ context.Context, q api.PruneRequest, _ string) (meta.PruneReport, error) {
	o.add(rehearsed("prune", q.DryRun))
	return meta.PruneReport{FreedBytes: 30, Manifests: []meta.PrunedItem{{Repo: "web/shop", Digest: "sha256:1"}}}, nil
}

func TestThePrunerIsTurnedOnAfterItsPreview(t *testing.T) {
	const action = "/console/disk/?rules=3-1h0m0s"
	w, as := team(t)
	admin, on := as["admin"], url.Values{"do": {"pruner-on"}}
	_, text, _ := admin.get("/console/disk/")
	wantText(t, text, "Untagged images", "37 B", "The pruner is off.", `value="pruner"`)
	text = admin.follow("/console/disk/", url.Values{"do": {"pruner"}})
	wantText(t, text, "web/shop@sha256:1", "free 30 B", api.PulledImagesStay, action)
	if status, _, _ := admin.post("/console/disk/?rules=9-1h0m0s", on); status != http.StatusConflict {
		t.Errorf("after a preview of other rules: status %d", status)
	}
	wantText(t, admin.follow(action, on), "The pruner is on.")
	if did := w.did.taken(); did != "apply (dry run), prune (dry run), apply" {
		t.Errorf("the console did %q", did)
	}
}

func TestTheDiskPageShowsProblems(t *testing.T) {
	w, as := team(t)
	w.disk.Problem = "the disk is not mounted"
	w.disk.Cleanup = func(context.Context) (api.Cleanup, error) { return api.Cleanup{}, errors.New("no leader") }
	_, text, _ := as["admin"].get("/console/disk/")
	wantText(t, text, "Node a: the disk is not mounted", "is unknown: no leader")
	if strings.Contains(text, "Untagged images") {
		t.Error("the page shows an unknown size")
	}
}
