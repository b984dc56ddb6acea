package sites_test

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
)

// revision stores a revision with an image of 100 bytes for each tag.
func revision(t *testing.T, in *sites.Revisions, tags ...meta.Tag) digest.Digest {
	t.Helper()
	var r sites.Revision
	for _, tag := range tags {
		r.Images = append(r.Images, sites.Image{
			Repository: "app", Tag: tag, Digest: digest.FromString(string(tag)), Size: 100,
		})
	}
	doc, err := json.Marshal(r)
	if err == nil {
		err = in.Put(t.Context(), doc)
	}
	if err != nil {
		t.Fatal(err)
	}
	return digest.FromBytes(doc)
}

func TestASiteIsReadyOnlyWithAllOfTheLatestState(t *testing.T) {
	revisions := sites.NewRevisions(metatest.Open(t), "Revision")
	before, now := revision(t, revisions, "a", "b"), revision(t, revisions, "b", "c", "withdrawn")
	judge := sites.NewJudge(revisions, []api.Withdrawal{{Repository: "app", Digest: digest.FromString("withdrawn")}})
	wanted := &sites.DesiredState{Rollouts: []sites.Rollout{{Name: "shop", Revision: now}}}
	state := digest.FromString("state")
	for name, c := range map[string]struct {
		change func(*sites.Report)
		state  string
		ready  int
	}{
		"all is there":        {func(*sites.Report) {}, api.StateReady, 2},
		"an image is missing": {func(r *sites.Report) { r.Rollouts[0].Missing.Add(1) }, api.StateLoading, 1},
		"an older state":      {func(r *sites.Report) { r.State = "" }, api.StateWaiting, 2},
		"an older revision":   {func(r *sites.Report) { r.Rollouts[0].Revision = before }, api.StateWaiting, 1},
		"an unknown revision": {func(r *sites.Report) { r.Rollouts[0].Revision = state }, api.StateWaiting, 0},
		"no such rollout":     {func(r *sites.Report) { r.Rollouts = nil }, api.StateWaiting, 0},
		"a closed window":     {func(r *sites.Report) { r.Rollouts[0].Waits = "night" }, api.StateWaiting, 2},
		"a refused image":     {func(r *sites.Report) { r.Rollouts[0].Problems = []string{"no"} }, api.StateFailed, 2},
		"paused":              {func(r *sites.Report) { r.Paused = true }, api.StatePaused, 2},
		"paused and held":     {func(r *sites.Report) { r.Paused, r.Held = true, true }, api.StateHeld, 2},
		"a full disk":         {func(r *sites.Report) { r.Problem = "full" }, api.StateFailed, 2},
	} {
		r := &sites.Report{State: state, Rollouts: []sites.RolloutReport{{Name: "shop", Revision: now}}}
		c.change(r)
		row := judge.Row(wanted, state, r, time.Time{})
		if row.State != c.state || row.Ready != c.ready || row.Images != 2 || row.ToComeBytes != int64(2-c.ready)*100 {
			t.Errorf("%s: %+v, want %s with %d of 2 images", name, row, c.state, c.ready)
		}
		if fine := c.state == api.StateReady || c.state == api.StateLoading; fine != (row.Problem == "") {
			t.Errorf("%s: %s with the problem %q", name, row.State, row.Problem)
		}
	}
}
