package replicate_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/opencontainers/go-digest"
)

func TestReportCountsNoBlobThatHasArrived(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, timing(), "a", "b", "c")
		synctest.Wait() // for the first scans
		d := c.nodes[0].push(c.belonging(5000, c.nodes[1], c.nodes[2]))
		if _, err := c.nodes[0].Wait(t.Context(), []digest.Digest{d}); err != nil {
			t.Fatal(err)
		}
		<-time.After(time.Second)
		for _, n := range c.nodes {
			n.Rescan() // one node finds that the blob must move to it
		}
		<-time.After(time.Second)
		for _, n := range c.nodes {
			if r := n.Report(); !n.has(d) || r.Fetch > 0 {
				t.Errorf("%s: has the blob: %t, report %+v", n.name, n.has(d), r)
			}
		}
	})
}
