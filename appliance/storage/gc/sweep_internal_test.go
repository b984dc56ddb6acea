package gc

import (
	"errors"
	"log/slog"
	"slices"
	"testing"

	"skerry.dev/skerry/appliance/storage"
	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/blobstore/blobstoretest"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
)

// Trash can arrive after the scan of the metadata that has approved a sweep. It must wait for the next scan (I14).
func TestASweepRemovesOnlyApprovedTrash(t *testing.T) {
	blobs, err := blobstore.Open(blobstore.Config{
		Dir: t.TempDir(), Log: slog.New(slog.DiscardHandler), Reserve: -1, Soft: 100, High: 100, Critical: 100,
	})
	if err != nil {
		t.Fatal(err)
	}
	defer blobs.Close()
	g := &Collector{Config: Config{Meta: metatest.Open(t), Storage: &storage.Store{Blobs: blobs}}, metrics: newMetrics()}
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
