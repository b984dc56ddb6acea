package replicate_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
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

// In a large registry, the pause after a scan takes minutes. Meanwhile the report would say that no copy is missing.
func TestADrainOrRemovalEndsThePauseAfterAScan(t *testing.T) {
	const scanTime = 20 * time.Millisecond
	for _, state := range []meta.NodeState{meta.NodeDraining, meta.NodeGone} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, timing(), "a", "b", "c", "d")
			for _, n := range c.nodes {
				n.stop()
			}
			lost, scanner := c.nodes[0], c.nodes[1]
			lost.pushQuietly(content(1, 5000))
			if err := scanner.meta.SetNodeState(t.Context(), lost.id, meta.NodeGone, ""); err != nil {
				t.Fatal(err)
			}

			cfg := timing()
			cfg.Needed = func([]digest.Digest) []digest.Digest { // each scan asks about the lost blob
				<-time.After(scanTime)
				return nil
			}
			scanner.start(cfg)
			<-time.After(2 * scanTime)
			first := scanner.Report().At

			scanner.push(content(1, 5000))
			scanner.Rescan()
			<-time.After(2 * scanTime)
			if at := scanner.Report().At; at.IsZero() || !at.Equal(first) {
				t.Fatalf("a push has ended the pause: scans ended at %v and %v", first, at)
			}

			if err := scanner.meta.SetNodeState(t.Context(), c.nodes[3].id, state, ""); err != nil {
				t.Fatal(err)
			}
			<-time.After(2 * scanTime)
			if !scanner.Report().At.After(first) {
				t.Errorf("a node is %s, but the report is still that of before", state)
			}
		})
	}
}
