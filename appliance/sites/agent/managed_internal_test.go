package agent

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

func (w *world) lacksFirstImage() {
	w.t.Helper()
	if _, _, err := w.Meta.StatManifest("app", image("=1").Digest); !meta.Absent(err) {
		w.t.Fatalf("the first image is still here: %v", err)
	}
}

func (w *world) protects(text string) bool {
	var set sites.Set
	w.must(w.Protect(&set))
	return set.Manifest("app", image(text).Digest)
}

func TestOnlyAManagedSiteAdoptsPreloadedTags(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.push("a", "1")
		w.push("b", "2")
		<-time.After(time.Second)
		if got := w.want("a=1 b=2").Kept.LocalTags; !slices.Equal(got, []string{"app:a", "app:b"}) {
			t.Errorf("the equal local tags are %v", got)
		}
		w.is(w.want("a=3 b=2"), "Failed", "app:a is a local tag", "a=1 b=2")
		w.want("a=1 b=2")
		w.spec.Managed = true
		w.is(w.want("a=3 b=2"), "Ready", "", "a=3 b=2")
		w.lacksFirstImage()
		w.push("b", "2")
		<-time.After(time.Second)
		w.want("a=3 b=2")
		w.is(w.want("a=3 b=4"), "Failed", "app:b is a local tag", "a=3 b=2")
	})
}

func TestFormerImagesGoOnlyWhenAManagedSiteHasTheirReplacement(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // at midnight
		w := newWorld(t)
		w.want("a=1")
		w.rollout.ID = "another"
		if got := w.want("b=2").Kept.Leftovers; !slices.Equal(got, []string{"app:a"}) || w.protects("a=1") {
			t.Errorf("the leftovers are %v; they must be ordinary images", got)
		}
		w.spec.Managed = true
		w.is(w.want("b=2 c=lost"), "Failed", "no such image", "a=1 b=2")
		if !w.protects("a=1") {
			t.Error("the pruner may take a leftover that is not replaced yet")
		}
		w.rollout.Paused = true
		w.is(w.want("b=2"), "Ready", "", "a=1 b=2")
		w.rollout = sites.Rollout{ID: "another", Windows: []resource.RolloutWindow{{From: "02:00", To: "04:00"}}}
		w.is(w.want("b=2"), "Ready", "", "a=1 b=2")
		w.state.Rollouts = nil
		w.is(w.follow(nil), "Ready", "", "a=1 b=2")
		w.rollout = sites.Rollout{ID: "third"}
		w.pods.Add([]sites.Image{image("a=1")})
		w.is(w.want("b=2"), "Ready", "pods use it", "a=1 b=2")
		w.pods = sites.Set{}
		w.is(w.want("b=2"), "Ready", "", "b=2")
		w.lacksFirstImage()
		_, err := w.Meta.UndeleteTag(t.Context(), "app", "a", "ann")
		w.must(err)
		w.is(w.want("b=2"), "Ready", "", "a=1 b=2")
	})
}

func TestOnlyAManagedSiteWithAFreshStateEndsAGrace(t *testing.T) {
	w := newWorld(t)
	w.free = 1024
	w.is(w.want("a=1"), "Failed", "gc --now at the site, or set its spec.managed", "")
	w.spec.Managed = true
	w.is(w.want("a=1"), "Ready", "", "a=1")
	w.must(w.Meta.PutSecret(t.Context(), "epoch", []byte("restored")))
	w.free = 1024
	w.is(w.want("a=2"), "Failed", "disk full", "a=1")
	w.state.Seen = "restored"
	w.is(w.want("a=2"), "Ready", "", "a=2")
}

func TestAnImageStaysWhoseReplacementIsWithdrawn(t *testing.T) {
	w := newWorld(t)
	w.want("a=1")
	bad := api.Withdrawal{ID: "x", Repository: "app", Digest: image("b=2").Digest}
	w.is(w.want("b=2", bad), "Waiting", "only withdrawn images of app", "a=1")
	if !w.protects("a=1") || w.protects("b=2") {
		t.Error("the working image must be protected, and not the withdrawn one")
	}
	w.is(w.want("c=3", bad), "Ready", "", "c=3")
}

func TestAnImageStaysThatTheSiteHasPinned(t *testing.T) {
	w := newWorld(t)
	var pinned sites.Set
	pinned.Add([]sites.Image{image("a=1")})
	w.Pinned = func() (meta.InUse, error) { return &pinned, nil }
	w.want("a=1")
	w.is(w.want("b=2"), "Ready", "a pinned rollout", "a=1 b=2")
	pinned = sites.Set{}
	w.is(w.want("b=2"), "Ready", "", "b=2")
}
