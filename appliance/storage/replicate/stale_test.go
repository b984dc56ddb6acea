package replicate_test

import (
	"testing"
	"testing/synctest"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
)

func TestTheBarrierCatchesUpBeforeItRejectsBlobsWithoutAHolder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, timing(), "a", "b", "c")
		first, late := c.nodes[0], c.nodes[1]
		synctest.Wait()
		push := func() []digest.Digest {
			return []digest.Digest{first.pushQuietly(content(1, 5000)), first.pushQuietly(content(2, 5000))}
		}
		if _, err := first.meta.DropHolder(t.Context(), first.id, push(), meta.Lost{}); err != nil {
			t.Fatal(err)
		}

		late.fallBehind()
		ds := push()
		if degraded, err := late.Wait(t.Context(), ds); err != nil || degraded {
			t.Fatalf("barrier: degraded %t, %v", degraded, err)
		}
		for _, d := range ds {
			if got := c.disks(d); len(got) < 2 {
				t.Errorf("after the barrier only %v have %s", got, d)
			}
		}
	})
}
