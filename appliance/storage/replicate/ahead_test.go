package replicate_test

import (
	"bytes"
	"io"
	mathrand "math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// A partial pull reads the end of a layer first. The other registry sends the layer from its beginning, and slowly.
func TestARangeOfAnotherRegistryDoesNotWaitForWhatIsBeforeIt(t *testing.T) {
	for name, size := range map[string]int{"far": 24 * mib, "near": 4 * mib} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cfg := timing()
				cfg.Hedge = 50 * time.Millisecond
				c := newCluster(t, cfg, "")
				b := content(1, size)
				blob := c.nodes[0].claim("a/b", "quay.example/a/b", b)
				open := make(chan struct{})
				defer close(open)
				blob.half = func() { <-open }
				f, err := c.nodes[0].Store().OpenFrom(t.Context(), blob.Blob, blob.upstream())
				if err != nil {
					t.Fatal(err)
				}
				defer func() { _ = f.Close() }()
				for _, at := range []int{size - 9000, size - 500} {
					if _, err := f.Seek(int64(at), io.SeekStart); err != nil {
						t.Fatal(err)
					}
					got := make([]byte, 100)
					if _, err := io.ReadFull(f, got); err != nil || !bytes.Equal(got, b[at:at+100]) {
						t.Errorf("%d bytes before the end: %v", size-at, err)
					}
				}
				if n := blob.asked.Load(); n != 2 {
					t.Errorf("%d requests, want one for the blob and one for both ranges", n)
				}
			})
		})
	}
}

func TestRangesShareOneDownload(t *testing.T) {
	const size = 4 * mib
	b := content(1, size)
	for seed := range uint64(4) {
		synctest.Test(t, func(t *testing.T) {
			n := newCluster(t, timing(), "").nodes[0]
			blob := n.claim("a/b", "quay.example/a/b", b)
			blob.noRanges = seed == 0
			blob.half = func() { <-time.After(time.Minute) }
			random := mathrand.New(mathrand.NewPCG(seed, 0))
			var readers sync.WaitGroup
			for range 24 {
				at := size - 1 - random.IntN(size>>random.IntN(8))
				got := make([]byte, 1+random.IntN(size-at))
				readers.Go(func() {
					f, err := n.Store().OpenFrom(t.Context(), blob.Blob, blob.upstream())
					if err != nil {
						t.Error(err)
						return
					}
					defer func() { _ = f.Close() }()
					if _, err := f.Seek(int64(at), io.SeekStart); err != nil {
						t.Error(err)
					}
					if _, err := io.ReadFull(f, got); err != nil || !bytes.HasPrefix(b[at:], got) {
						t.Errorf("seed %d: wrong bytes at %d (%v)", seed, at, err)
					}
				})
			}
			readers.Wait()
			if asked, extra := blob.asked.Load(), blob.ranged.Load(); asked > 4 || extra > size/16 {
				t.Errorf("seed %d: %d requests, and %d bytes beside the blob", seed, asked, extra)
			}
		})
	}
}
