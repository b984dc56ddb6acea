package edit_test

import (
	"errors"
	"net/http"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/registry"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
)

// A rollout names one image.
type rollout struct {
	permissive
	image digest.Digest
}

func (r rollout) OfRollouts() (meta.InUse, error)                { return r, nil }
func (r rollout) Manifest(_ meta.RepoName, d digest.Digest) bool { return d == r.image }
func (rollout) Tag(meta.RepoName, meta.Tag) bool                 { return false }

func TestDeleteUntaggedKeepsWhatIsTaggedOrInUse(t *testing.T) {
	r := newRetained(t, metatest.Open(t), 1)
	var all []digest.Digest // the chosen one, one of a rollout, a tagged one, and one that is not chosen
	for day, tag := range []string{"a", "a", "b", "a"} {
		r.put(tag, "ann", time.Unix(0, 0).AddDate(0, 0, day))
		now, _ := r.Meta.ResolveTag("app", meta.Tag(tag))
		all = append(all, now.Digest)
	}
	r.put("a", "ann", time.Now())
	var audited []string
	readOnly := true
	r.Keep.Rollouts = rollout{image: all[1]}
	r.ReadOnly = func() bool { return readOnly }
	r.Audit = func(_ *http.Request, e registry.Event) { audited = append(audited, e.Caller.How+" "+e.Reference) }
	if err := r.DeleteUntagged(t.Context(), "app", all[:3], "rule"); err == nil {
		t.Error("a read-only registry has deleted images")
	}
	readOnly = false
	if err := r.DeleteUntagged(t.Context(), "app", all[:3], "rule"); err != nil {
		t.Fatal(err)
	}
	for n, d := range all {
		if _, _, err := r.Meta.StatManifest("app", d); meta.Absent(err) != (n == 0) {
			t.Errorf("image %d: %v", n, err)
		}
	}
	if len(audited) != 1 || audited[0] != "rule "+all[0].String() {
		t.Errorf("the audit log has %q", audited)
	}
}

func TestDeleteUntaggedDeletesNothingWhileDeletionIsSuspended(t *testing.T) {
	r := newRetained(t, metatest.Open(t), 1)
	r.put("a", "ann", time.Unix(0, 0))
	old, _ := r.Meta.ResolveTag("app", "a")
	r.put("a", "ann", time.Now())
	r.ReadOnly = func() bool { return false }
	r.Audit = func(*http.Request, registry.Event) {}
	r.Meta.SuspendDeletion(meta.ErrSalvaged)
	err := r.DeleteUntagged(t.Context(), "app", []digest.Digest{old.Digest}, "rule")
	if !errors.Is(err, meta.ErrSuspended) {
		t.Errorf("got %v, want ErrSuspended", err)
	}
	if _, _, err := r.Meta.StatManifest("app", old.Digest); err != nil {
		t.Errorf("the image is gone: %v", err)
	}
}
