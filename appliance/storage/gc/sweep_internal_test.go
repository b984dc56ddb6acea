package gc

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"slices"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/storage"
	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/blobstore/blobstoretest"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
)

func openBlobs(t *testing.T) *blobstore.Store {
	t.Helper()
	blobs, err := blobstore.Open(blobstore.Config{
		Dir: t.TempDir(), Log: slog.New(slog.DiscardHandler), Reserve: -1, Soft: 100, High: 100, Critical: 100,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = blobs.Close() }) // the test has ended
	return blobs
}

// Trash can arrive after the scan of the metadata that has approved a sweep. It must wait for the next scan (I14).
func TestASweepRemovesOnlyApprovedTrash(t *testing.T) {
	blobs := openBlobs(t)
	g := &Collector{Meta: metatest.Open(t), Storage: &storage.Store{Blobs: blobs}, metrics: newMetrics()}
	approved := meta.TrashItem{ID: 1, Digest: blobstoretest.Push(t, blobs, []byte("approved"))}
	late := meta.TrashItem{ID: 2, Digest: blobstoretest.Push(t, blobs, []byte("late"))}

	gone, err := g.unlink(t.Context(), []meta.TrashItem{approved, late}, []uint64{approved.ID})
	if err != nil || !slices.Equal(gone, []uint64{approved.ID}) {
		t.Errorf("removed %v (%v), want only the approved item", gone, err)
	}
	if _, err := blobs.Stat(t.Context(), approved.Digest); !errors.Is(err, blobstore.ErrNotFound) {
		t.Errorf("the approved blob: %v, want ErrNotFound", err)
	}
	blobstoretest.MustHold(t, blobs, late.Digest, []byte("late"))
}

// interruptedBlobs calls a function before it passes on the result of a removal. Its error replaces the result.
type interruptedBlobs struct {
	*blobstore.Store
	before func(at int, all []digest.Digest) error
}

func (b interruptedBlobs) RemoveAll(
	ctx context.Context, all []digest.Digest, live func(digest.Digest) (bool, error),
) iter.Seq2[int, blobstore.Removal] {
	return func(yield func(int, blobstore.Removal) bool) {
		for at, result := range b.Store.RemoveAll(ctx, all, live) {
			if err := b.before(at, all); err != nil {
				result = blobstore.Removal{Err: err}
			}
			if !yield(at, result) {
				return
			}
		}
	}
}

// withTrash returns a collector whose blobs are all in the trash, and their IDs.
func withTrash(t *testing.T, blobs *interruptedBlobs, n int) (g *Collector, ids []uint64) {
	t.Helper()
	g = &Collector{Meta: metatest.Open(t), Storage: &storage.Store{Blobs: blobs}, metrics: newMetrics()}
	for i := range n {
		d := blobstoretest.Push(t, blobs.Store, fmt.Append(nil, i))
		if err := g.Meta.LinkBlob(t.Context(), "app", d, 1, "ann"); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := g.Meta.Collect(t.Context(), meta.Collect{Now: true}); err != nil {
		t.Fatal(err)
	}

	ids, err := g.approveTrash(t.Context())
	if err != nil || len(ids) != n {
		t.Fatalf("the trash has %d blobs (%v), want %d", len(ids), err, n)
	}
	return g, ids
}

func sortedTrash(t *testing.T, g *Collector) (digests []digest.Digest) {
	t.Helper()
	items, err := g.Meta.Trash(g.Meta.Self(), 0, diskBatch)
	if err != nil {
		t.Fatal(err)
	}
	for _, item := range items {
		digests = append(digests, item.Digest)
	}
	slices.Sort(digests)
	return digests
}

func TestABlobStaysInTheTrashUntilItsRemovalIsDurable(t *testing.T) {
	const blobCount, failing = 300, 150
	blobs := &interruptedBlobs{Store: openBlobs(t)}
	g, ids := withTrash(t, blobs, blobCount)
	all := sortedTrash(t, g)

	failure := errors.New("the sync has failed")
	blobs.before = func(at int, batch []digest.Digest) error {
		if at != failing {
			return nil
		}
		if !slices.Equal(batch, all) || !slices.Equal(sortedTrash(t, g), all) {
			t.Error("the batch and the trash must have all blobs, and the batch must be sorted")
		}
		return failure
	}
	if left, err := g.removeTrash(t.Context(), ids); !left || !errors.Is(err, failure) {
		t.Errorf("blobs are left: %t, with the error %v", left, err)
	}
	if got := sortedTrash(t, g); !slices.Equal(got, all[failing:]) {
		t.Errorf("the trash has %d blobs, want the last %d", len(got), blobCount-failing)
	}
}

func TestABlobThatIsLinkedAgainDuringABatchStays(t *testing.T) {
	blobs := &interruptedBlobs{Store: openBlobs(t)}
	g, ids := withTrash(t, blobs, 10)
	all := sortedTrash(t, g)
	last := all[len(all)-1]

	blobs.before = func(at int, _ []digest.Digest) error {
		if at > 0 {
			return nil
		}
		return g.Meta.LinkBlob(t.Context(), "app", last, 1, "ann")
	}
	if left, err := g.removeTrash(t.Context(), ids); left || err != nil || len(sortedTrash(t, g)) > 0 {
		t.Errorf("blobs are left: %t, with the error %v", left, err)
	}
	for _, d := range all {
		if _, err := blobs.Stat(t.Context(), d); (err == nil) != (d == last) {
			t.Errorf("%s was linked again: %t, got %v", d, d == last, err)
		}
	}
}
