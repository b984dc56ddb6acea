package replicate_test

import (
	"context"
	"iter"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/storage/replicate"
	"skerry.dev/skerry/blobstore"
)

// A doubtfulDisk leaves one blob out of its list, and lists another with a wrong size. It notes each lookup.
type doubtfulDisk struct {
	replicate.Bytes
	unlisted, resized digest.Digest

	mu       sync.Mutex // guards lookedUp
	lookedUp []digest.Digest
}

func (d *doubtfulDisk) Stat(ctx context.Context, blob digest.Digest) (blobstore.Info, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.lookedUp = append(d.lookedUp, blob)
	return d.Bytes.Stat(ctx, blob)
}

func (d *doubtfulDisk) Unsorted(ctx context.Context) iter.Seq2[blobstore.Info, error] {
	return func(yield func(blobstore.Info, error) bool) {
		for info, err := range d.Bytes.Unsorted(ctx) {
			if info.Digest == d.resized {
				info.Size++
			}
			if info.Digest != d.unlisted && !yield(info, err) {
				return
			}
		}
	}
}

func TestAStartLooksUpOnlyTheBlobsThatTheListLacks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, timing(), "a", "b")
		c.stopAll()
		var all []digest.Digest
		for seed := range uint64(70) {
			all = append(all, storeOn(seed, c.nodes...))
		}

		n := c.nodes[0]
		disk := &doubtfulDisk{Bytes: n.bytes, unlisted: all[2], resized: all[67]}
		n.start(replicate.Config{Bytes: disk})
		<-time.After(time.Minute)

		disk.mu.Lock()
		defer disk.mu.Unlock()
		if want := []digest.Digest{disk.unlisted, disk.resized}; !slices.Equal(disk.lookedUp, want) {
			t.Errorf("looked up %d blobs, want only %s", len(disk.lookedUp), want)
		}
		if !n.DiskCompared() {
			t.Error("the disk was not compared")
		}
	})
}
