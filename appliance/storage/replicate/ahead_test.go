package replicate_test

import (
	"bytes"
	"io"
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
