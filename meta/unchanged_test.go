package meta_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
)

// deleteUnchanged deletes a manifest, or only its tag.
func (w *world) deleteUnchanged(repo meta.RepoName, d digest.Digest, tag meta.Tag) {
	w.t.Helper()
	state, err := w.ManifestState(repo, d, tag)
	w.must(err)
	w.must(w.DeleteUnchanged(w.t.Context(), state, "alice"))
}

// An overtaker proposes to a world. It lets another client go first, once.
type overtaker struct {
	*world
	first func()
}

func (o *overtaker) Propose(ctx context.Context, command []byte) ([]byte, error) {
	deletes := strings.Contains("DeleteUnchanged DeleteManifest2 MoveTags", meta.CommandName(command))
	if first := o.first; first != nil && deletes {
		o.first = nil
		first()
	}
	return o.world.Propose(ctx, command)
}

func TestAPushThatOvertakesADeletionSurvives(t *testing.T) {
	build := manifest("a", "build", []meta.Tag{"old"})
	index := manifest("a", "index", []meta.Tag{"release"})
	index.Manifests = []digest.Digest{build.Digest}

	for _, c := range []struct {
		name   string
		tag    meta.Tag // that is deleted; "" for the manifest
		push   meta.PutManifest
		spared bool
	}{
		{"another image", "", manifest("a", "other", []meta.Tag{"new"}), false},
		{"by digest", "", manifest("a", "build", nil), true},
		{"the same tag", "", build, true},
		{"a new tag", "", manifest("a", "build", []meta.Tag{"new"}), true},
		{"an index", "", index, true},
		{"only the tag, beside another image", "old", manifest("a", "other", []meta.Tag{"new"}), false},
		{"only the tag, which is pushed", "old", build, true},
	} {
		for _, rollback := range []bool{false, true} {
			t.Run(fmt.Sprint(c.name, " with rollback ", rollback), func(t *testing.T) {
				w := upgradedWorld(t, meta.BaseLevel)
				w.must(w.RaiseToBaseLevel(t.Context()))
				w.wants(w.UpgradeFinal(t.Context()), meta.ErrLevel)
				if !rollback {
					w.pass(25 * time.Hour)
				}
				w.push(build)
				state, err := w.ManifestState("a", build.Digest, c.tag)
				w.must(err)

				w.pass(time.Second)
				o := &overtaker{w, func() { w.push(c.push) }}
				deleter := meta.NewStore(w.db, o, meta.StoreConfig{Now: w.now, Grace: grace})
				err = deleter.DeleteUnchanged(t.Context(), state, "retention")

				if c.spared != errors.Is(err, meta.ErrConflict) || !c.spared && err != nil {
					t.Errorf("the deletion returns %v", err)
				}
				if _, err := w.ResolveTag("a", "old"); c.spared != (err == nil) {
					t.Errorf("the tag is there: %t", err == nil)
				}
				if r, err := w.Rollback(); err != nil || r.Possible != rollback {
					t.Errorf("the rollback is %+v (%v)", r, err)
				}
				if last := meta.CommandName(w.log[len(w.log)-1]); !rollback && last != "DeleteUnchanged" {
					t.Errorf("the last command is %s", last)
				}
			})
		}
	}
}

func TestAPullIsKnownAfterTheDeletionOfItsImage(t *testing.T) {
	for _, savedFirst := range []bool{false, true} {
		w := newWorld(t)
		d := w.push(manifest("a", "build", nil))
		began := w.now()
		w.pass(time.Second)

		other := meta.NewStore(w.db, w, meta.StoreConfig{Now: w.now})
		other.Pulled("a", "", d)
		if savedFirst {
			other.SavePulls(t.Context())
		}
		w.must(w.DeleteManifest(t.Context(), "a", d, "retention"))
		other.SavePulls(t.Context())

		for since, want := range map[time.Time]bool{began: true, w.now(): false} {
			if got, err := w.PulledSince("a", d, since); err != nil || got != want {
				t.Errorf("saved first %t: pulled since %v is %t (%v)", savedFirst, since, got, err)
			}
		}
	}
}
