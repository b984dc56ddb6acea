package gc

import (
	"context"
	"fmt"
	"iter"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/storage"
	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/blobstore/blobstoretest"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
)

// countedBlobs counts the lists of all files, and the lookups of single ones.
type countedBlobs struct {
	*blobstore.Store
	lists, lookups int
}

func (b *countedBlobs) Unsorted(ctx context.Context) iter.Seq2[blobstore.Info, error] {
	b.lists++
	return b.Store.Unsorted(ctx)
}

func (b *countedBlobs) Stat(ctx context.Context, d digest.Digest) (blobstore.Info, error) {
	b.lookups++
	return b.Store.Stat(ctx, d)
}

func TestOnlyALargeRegistryTakesAnInventory(t *testing.T) {
	const blobCount = 3
	blobs := &countedBlobs{Store: openBlobs(t)}
	g := &Collector{Meta: metatest.Open(t), Storage: &storage.Store{Blobs: blobs}}
	for i := range blobCount {
		d := blobstoretest.Push(t, blobs.Store, fmt.Append(nil, i))
		if err := g.Meta.LinkBlob(t.Context(), "app", d, 1, "ann"); err != nil {
			t.Fatal(err)
		}
	}

	for _, c := range []struct {
		inventoryMin   int64
		lists, lookups int
	}{
		{blobCount + 1, 0, blobCount},
		{blobCount, 1, 0},
	} {
		g.inventoryMin, blobs.lists, blobs.lookups = c.inventoryMin, 0, 0
		found := 0
		err := g.Expected(t.Context(), func(_ meta.Blob, present bool) {
			if present {
				found++
			}
		})
		if err != nil || found != blobCount || blobs.lists != c.lists || blobs.lookups != c.lookups {
			t.Errorf("%+v: found %d blobs with %d lists and %d lookups: %v", c, found, blobs.lists, blobs.lookups, err)
		}
	}
}
