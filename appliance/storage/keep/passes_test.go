package keep_test

import (
	"context"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/admission/admissiontest"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/storage/keep"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// judged stores an image with a verdict. An empty failure is a pass.
func judged(t *testing.T, store *meta.Store, repo meta.RepoName, tag meta.Tag, failure string) digest.Digest {
	t.Helper()
	i := ocitest.NewImage(string(tag))
	put := meta.PutManifest{
		Repo: repo, Tags: []meta.Tag{tag}, Digest: i.Digest, MediaType: i.MediaType, Payload: i.Payload,
	}
	if err := store.PutManifest(t.Context(), put); err != nil {
		t.Fatal(err)
	}
	admissiontest.Judge(t, store, repo, i.Digest, failure)
	return i.Digest
}

func TestOnlyRecentPassesOfGatedCachesAreKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := keep.List{Mirrors: mirrorsOf(t)}
		store := l.Mirrors.Meta
		if err := store.Founded(t.Context()); err != nil {
			t.Fatal(err)
		}
		admissiontest.Gate(t, store, "*/app")
		idle, checked := judged(t, store, "up/app", "idle", ""), judged(t, store, "up/app", "checked", "")
		store.SavePulls(t.Context())
		wait.For(t.Context(), 2*time.Hour)
		store.Checked("up/app", "", checked)
		store.SavePulls(t.Context())

		l.Components = func(keep.Search) keep.Guard {
			return func(context.Context) (meta.InUse, error) { return nil, nil }
		}
		pulls := l.PullClock(time.Now(), time.Now().Add(keep.CachedFor-time.Hour), nil)
		kept, err := l.Guard(keep.Query{Job: keep.Pruning, Sources: keep.Costly, Pulls: pulls})(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		for name, right := range map[string]bool{
			"an idle image":    !kept.Manifest("up/app", idle),
			"a checked image":  kept.Manifest("up/app", checked),
			"a new image":      kept.Manifest("up/app", judged(t, store, "up/app", "new", "")),
			"a failed image":   !kept.Manifest("up/app", judged(t, store, "up/app", "failed", "CVE-1")),
			"an ungated image": !kept.Manifest("up/tool", judged(t, store, "up/tool", "new", "")),
			"a pushed image":   !kept.Manifest("own/app", judged(t, store, "own/app", "new", "")),
		} {
			if !right {
				t.Errorf("wrong decision about %s", name)
			}
		}
	})
}

func TestAMirrorKeepsItsHighestAdmittedVersions(t *testing.T) {
	m := mirrorsOf(t, resource.Mirror{Repository: "app", Newest: 1, Tags: func(string) bool { return true }})
	admissiontest.Gate(t, m.Meta, "up/app")
	failures := map[meta.Tag]string{"1.0.0": "", "2.0.0": "", "3.0.0": "CVE-1", "4.0.0": "CVE-1"}
	for tag, failure := range failures {
		judged(t, m.Meta, "up/app", tag, failure)
	}
	selected, err := m.Selected("up/app", maps.Keys(failures))
	if got := slices.Sorted(maps.Keys(selected)); !slices.Equal(got, []meta.Tag{"2.0.0", "4.0.0"}) {
		t.Errorf("selected %v, %v", got, err)
	}
}
