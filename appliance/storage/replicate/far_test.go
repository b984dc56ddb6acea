package replicate_test

import (
	"context"
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/opencontainers/go-digest"
)

// rooms starts three nodes. The third receives over the network third, and the others over near.
func rooms(t *testing.T, near, third *network, zones ...string) *cluster {
	t.Helper()
	c := newCluster(t, timing(), zones...)
	c.young.Store(true)
	into := map[any]*network{c.nodes[0]: near, c.nodes[1]: near, c.nodes[2]: third}
	for _, n := range c.nodes {
		n.set(func() {
			n.relayed = func(ctx context.Context, body io.Reader) io.Reader { return into[n].carry(ctx, body, true) }
			n.serve = func(ctx context.Context, _ digest.Digest, f io.ReadSeekCloser, size int64) (
				io.ReadCloser, int64, error,
			) {
				return struct {
					io.Reader
					io.Closer
				}{into[ctx.Value(fetcherKey{})].carry(ctx, f, false), f}, size, nil
			}
		})
	}
	<-time.After(time.Minute) // the first scans would also copy a blob
	return c
}

func lan() *network { return &network{rate: 100 * mib} }

// A copy crawls if it gets less than sendsMin in nudgeEvery. At exactly that rate, the scheduler would decide.
func thinLine() *network     { return &network{rate: 5 * mib / 8} }
func crawlingLine() *network { return &network{rate: 3 * mib / 8} }

// pushWithin pushes a blob to the first node, and its manifest to n. If blob is nil, it uploads the model.
func (n *node) pushWithin(limit time.Duration, blob []byte) (d digest.Digest) {
	n.c.t.Helper()
	first, begun := n.c.nodes[0], time.Now()
	if blob == nil {
		d = first.commitModel(first.uploadModel(fastClient))
	} else {
		d = first.push(blob)
	}
	n.c.check(n.manifest(d, 0))
	if took := time.Since(begun); took > limit {
		n.c.t.Errorf("a push with its manifest to %s took %v, want at most %v", n.name, took, limit)
	}
	return d
}

func TestAFarNodeGetsItsCopyAfterThePush(t *testing.T) {
	for manifestTo, blob := range [][]byte{nil, content(1, 8*mib), content(1, 8*mib)} {
		synctest.Test(t, func(t *testing.T) {
			c := rooms(t, lan(), thinLine(), "hq", "hq", "ship")
			d := c.nodes[manifestTo].pushWithin(6*time.Second, blob)
			c.nodes[manifestTo].pushWithin(time.Second, content(2, 4*mib))
			if <-time.After(3 * time.Minute); !c.nodes[2].has(d) {
				t.Errorf("only %v have the blob", c.disks(d))
			}
			c.wantNoUploads()
			if <-time.After(3 * time.Hour); len(c.holders(d)) != 2 || !slices.Contains(c.holders(d), 3) {
				t.Errorf("in the end, %v hold the blob", c.holders(d))
			}
		})
	}
}

// The second node fetches its own copy before it judges the third. So it learns nothing about the first node's line,
// and each push waits for nudgeEvery.
func TestACrawlingCopyDelaysAManifestAtAnotherNodeOnlyBriefly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := rooms(t, lan(), crawlingLine(), "hq", "hq", "ship")
		c.nodes[1].pushWithin(6*time.Second, content(1, 8*mib))
		c.nodes[1].pushWithin(3*time.Second, content(2, 4*mib))
	})
}

func TestAFarNodeIsFoundByItsZoneOrItsRoundTrip(t *testing.T) {
	for roundTrip, zones := range map[time.Duration][]string{0: {"a", "b", "c"}, 40 * time.Millisecond: {"", "", ""}} {
		synctest.Test(t, func(t *testing.T) {
			c := rooms(t, lan(), thinLine(), zones...)
			c.nodes[2].set(func() { c.nodes[2].cond.RoundTrip = roundTrip })
			c.nodes[0].pushWithin(6*time.Second, c.belonging(6*mib, c.nodes[0], c.nodes[2]))
		})
	}
}

func TestNoFurtherCopyIsMadeUnlessItHelps(t *testing.T) {
	for demanded, third := range map[bool]*network{true: thinLine(), false: {rate: 5 * mib}} {
		synctest.Test(t, func(t *testing.T) {
			near := lan()
			c := rooms(t, near, third, "hq", "hq", "other")
			c.nodes[0].set(func() { c.nodes[0].policy.Zone.Refuse = demanded })
			d := c.nodes[0].pushWithin(2*time.Minute, nil)
			if !c.nodes[2].has(d) || near.carried.Load() != 0 || third.carried.Load() != 48*mib {
				t.Errorf("zone demanded: %t; %d and %d bytes were sent", demanded, near.carried.Load(), third.carried.Load())
			}
		})
	}
}

func TestAFarNodeTakesTheCopyIfTheNearOneHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := rooms(t, lan(), thinLine(), "hq", "hq", "ship")
		c.nodes[0].pushWithin(6*time.Second, content(1, 4*mib))
		c.nodes[1].stop()
		c.nodes[0].pushWithin(time.Minute, content(2, 14*mib))
	})
}

func TestAZoneThatIsDownDelaysNoManifest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := rooms(t, lan(), lan(), "hq", "hq", "ship")
		ship := c.nodes[2]
		ship.stop()
		ship.set(func() { ship.down, ship.cond.Down = true, true })
		c.nodes[0].pushWithin(100*time.Millisecond, content(1, 100))
	})
}
