package replicate

import (
	"fmt"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
)

// BenchmarkConsider is what a look at all blobs costs for each of them on a node of
// 100, without reading it from the metadata: one of the figures of doc/sizing.md.
func BenchmarkConsider(b *testing.B) {
	r, v := new(Replicator), clusterView{self: 1, policy: DefaultPolicy()}
	for i := range 100 {
		v.places = append(v.places, Place{
			ID: meta.NodeID(i + 1), Host: fmt.Sprint("n", i), Zone: fmt.Sprint("z", i%3), Capacity: 1 << 40,
		})
	}
	v.rule = v.policy.Rule(v.places)
	blobs := make([]meta.BlobCopies, 1000)
	for i := range blobs {
		blobs[i] = meta.BlobCopies{Digest: digest.FromString(fmt.Sprint(i)), Size: 1}
		blobs[i].Holders = v.wanted(blobs[i])
	}
	var report Report
	for i := 0; b.Loop(); i++ {
		r.checkBlob(v, blobs[i%len(blobs)], &report)
	}
	if report.Fetch+report.Short+report.Surplus > 0 {
		b.Fatalf("all is where it belongs, and yet %+v", report)
	}
}
