package deletion

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
)

// A job gathers the pulls again after gatherEvery, or after gatherShare times as long as that took.
const (
	gatherEvery = 250 * time.Millisecond
	gatherShare = 10
)

// A Watch spares the images that clients push or pull by digest while a job runs (ADR 297). Each node first notes its
// pulls in memory, so a job can learn of a pull after the deletion. The Watch then restores the image.
//
// Only [Watch.Pulled] is safe for concurrent use.
type Watch struct {
	store  *meta.Store
	gather Gather

	began      time.Time
	lastChange time.Time // of the metadata, when the job began
	next       time.Time // of gather
	unknown    map[string]bool
}

// Gather makes all nodes save their pulls. It returns the names of the nodes that have not done so.
type Gather = func(context.Context) (unknown []string, err error)

// NewWatch gathers the pulls of all nodes. A job must call it before its first plan.
func NewWatch(ctx context.Context, store *meta.Store, gather Gather) (*Watch, error) {
	w := &Watch{store: store, gather: gather, began: store.Now(), unknown: map[string]bool{}}
	err := w.gatherNow(ctx)
	w.lastChange = store.Clock().Last
	return w, err
}

func (w *Watch) gatherNow(ctx context.Context) error {
	began := time.Now()
	unknown, err := w.gather(ctx)
	for _, node := range unknown {
		w.unknown[node] = true
	}
	w.next = time.Now().Add(max(gatherEvery, gatherShare*time.Since(began)))
	return err
}

func (w *Watch) isDue() bool { return !time.Now().Before(w.next) }

// Refresh gathers the pulls again, unless that was done a moment ago.
func (w *Watch) Refresh(ctx context.Context) error {
	if !w.isDue() {
		return nil
	}
	return w.gatherNow(ctx)
}

// Unknown returns the nodes whose pulls the job has missed at least once (I15).
func (w *Watch) Unknown() []string { return slices.Sorted(maps.Keys(w.unknown)) }

// Pulled reports whether a manifest was pulled by its digest since the job began. An unreadable record may have such a
// pull.
func (w *Watch) Pulled(repo meta.RepoName, d digest.Digest) bool {
	pulled, err := w.store.PulledSince(repo, d, w.began)
	return pulled || err != nil && !meta.Absent(err)
}

// Undo restores those of the deleted manifests that were pulled, with their parts. It returns what it has restored,
// also after an error.
func (w *Watch) Undo(ctx context.Context, repo meta.RepoName, deleted []digest.Digest) ([]digest.Digest, error) {
	return w.undo(ctx, repo, deleted, func(d digest.Digest) bool { return w.Pulled(repo, d) })
}

// undoTimeout limits the work of undo, which goes on if its job is cancelled.
const undoTimeout = time.Minute

func (w *Watch) undo(
	ctx context.Context, repo meta.RepoName, deleted []digest.Digest, pulled func(digest.Digest) bool,
) (restored []digest.Digest, err error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), undoTimeout)
	defer cancel()
	if err := w.gatherNow(ctx); err != nil {
		return nil, err
	}

	needed := slices.DeleteFunc(slices.Clone(deleted), func(d digest.Digest) bool { return !pulled(d) })
	back, err := restoreDeleted(ctx, w.store, repo, needed, meta.SparedActor)
	for _, m := range back {
		restored = append(restored, m.Digest)
		if w.Pulled(repo, m.Digest) {
			w.store.Checked(repo, "", m.Digest) // the deletion has removed the record of the pull
		}
	}
	return restored, err
}
