package gc

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/storage"
	"skerry.dev/skerry/blobstore/blobstoretest"
	"skerry.dev/skerry/meta/metatest"
)

func TestHardLinkedBlobsAreCopiedBelowDiskLowAndOtherwiseCounted(t *testing.T) {
	blobs := openBlobs(t)
	g := &Collector{Meta: metatest.Open(t), Storage: &storage.Store{Blobs: blobs}}
	d := blobstoretest.Push(t, blobs, []byte("layer"))
	f, err := blobs.Open(t.Context(), d)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if err := os.Link(f.(*os.File).Name(), filepath.Join(t.TempDir(), "link")); err != nil {
		t.Fatal(err)
	}
	if err := g.Meta.LinkBlob(t.Context(), "app", d, 5, "ann"); err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct {
		diskLow int
		stays   bool
	}{{0, true}, {100, false}} {
		g.Settings.DiskLow = c.diskLow
		var linked linkedBlobs
		for b, err := range blobs.All(t.Context()) {
			if err != nil {
				t.Fatal(err)
			}
			linked.add(g.unshare(t.Context(), b, nil))
		}
		g.linked.Store(&linked)

		notes := g.linkedProblems()
		counted := len(notes) == 1 && strings.Contains(notes[0].Text, "left 1 of them")
		if b, err := blobs.Stat(t.Context(), d); err != nil || b.Linked != c.stays || counted != c.stays {
			t.Errorf("disk-low %d: the blob is %+v, the notes are %+v: %v", c.diskLow, b, notes, err)
		}
	}
}
