package node_test

import (
	"net/http"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
)

// Whoever pulls gets all of a blob, and the right one, whatever happens to it meanwhile.
func TestEvictionNeverBreaksAPull(t *testing.T) {
	t.Parallel() // the evictions never wait, so fake time would stand still
	far, near, _ := startCache(t, "freshFor: 1h, sharePrivate: true")
	large, small := layer(1, mib), layer(2, 10_000)
	far.putImage("org/app", "1", small, large)
	near.want(http.StatusOK, http.MethodGet, "/v2/plant/org/app/manifests/1", "", nil)
	near.grant(meta.SubjectGroup, "system:unauthenticated", "system:image-puller on plant")
	var (
		pulls   sync.WaitGroup
		pulling atomic.Int64
		evicted int64
	)
	for range 4 {
		pulling.Add(1)
		pulls.Go(func() {
			defer pulling.Add(-1)
			for range 30 {
				for _, content := range [][]byte{large, small} {
					near.anonymously(http.MethodHead, content)
					near.anonymously(http.MethodGet, content)
				}
			}
		})
	}
	for pulling.Load() > 0 {
		for _, content := range [][]byte{large, small} {
			n, err := evictBlob(t, near.a, digest.FromBytes(content))
			if err != nil {
				t.Fatal(err)
			}
			evicted += n
		}
	}
	pulls.Wait()
	if evicted < 10 {
		t.Errorf("only %d blobs were evicted meanwhile", evicted)
	}
	near.stop()
	checkClean(t, near.data)
}

// anonymously asks for a blob as who may only pull, and compares the answer.
func (n *node) anonymously(method string, content []byte) {
	req, err := http.NewRequestWithContext(n.t.Context(), method, n.url+blobPath("plant/org/app", content), nil)
	if err != nil {
		n.t.Error(err)
		return
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		n.t.Error(err)
		return
	}
	defer resp.Body.Close()
	got, err := digest.FromReader(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK || resp.ContentLength != int64(len(content)) ||
		method == http.MethodGet && got != digest.FromBytes(content) {
		n.t.Errorf("%s: %d, %d bytes in all, other content: %v", method, resp.StatusCode, len(content), err)
	}
}
