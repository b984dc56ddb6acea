package replicate_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/storage/replicate"
	"skerry.dev/skerry/meta"
)

func TestAPushIsCopiedToWhereItBelongs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, timing(), "a", "b", "c")
		for i := range uint64(20) {
			b := content(i, int(1+i*9000))
			d := c.nodes[i%3].push(b)
			if degraded, err := c.nodes[i%3].Wait(t.Context(), []digest.Digest{d, d}); err != nil || degraded {
				t.Fatalf("barrier: degraded %t, %v", degraded, err)
			}
			if got := c.disks(d); len(got) < 2 {
				t.Errorf("after the barrier only %v hold the blob", got)
			}
			c.settle([]digest.Digest{d})
		}
	})
}

// The node that takes a blob is one copy, whether it belongs there or not: a third would
// cost each push a transfer that nobody waits for.
func TestAPushMakesNoMoreCopiesThanItLacks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, timing(), "a", "b", "c")
		c.young.Store(true)
		many := ""
		for i := range 5 { // a look at all blobs may come between a push and its copies, and want them, too
			if many = c.copiesOfPushes(uint64(5 * i)); many == "" {
				return
			}
		}
		t.Error(many)
	})
}

// copiesOfPushes pushes five blobs, and says what is wrong if there are more copies than two.
func (c *cluster) copiesOfPushes(seed uint64) (many string) {
	c.t.Helper()
	var ds []digest.Digest
	for i := range uint64(5) {
		b := c.belonging(5000+int(seed+i), c.nodes[1], c.nodes[2])
		ds = append(ds, c.nodes[0].push(b))
	}
	if degraded, err := c.nodes[0].Wait(c.t.Context(), ds); err != nil || degraded {
		c.t.Fatalf("barrier: degraded %t, %v", degraded, err)
	}
	for _, d := range ds {
		eventually(c.t, "the copies are recorded", func() bool { return len(c.holders(d)) >= 2 })
	}
	for _, n := range c.nodes {
		pushed := time.Now()
		<-time.After(time.Millisecond)
		n.Rescan()
		eventually(c.t, "it has looked at all blobs", func() bool { return n.Report().At.After(pushed) })
	}
	for _, d := range ds {
		if got, asked := c.holders(d), c.count(d, 0); len(got) != 2 || asked != 1 {
			many = fmt.Sprintf("%v hold a blob that was asked for %d times; want two, and once", got, asked)
		}
	}
	return many
}

// A large blob takes a node longer than one that hangs is given.
func TestACopyThatIsUnderWayIsNotAskedForTwice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, timing(), "a", "b", "c")
		c.young.Store(true)
		c.nodes[0].set(func() {
			c.nodes[0].serve = func(ctx context.Context, _ digest.Digest, f io.ReadSeekCloser, size int64) (
				io.ReadCloser, int64, error,
			) {
				return &slowly{f, ctx.Done()}, size, nil
			}
		})
		d := c.nodes[0].push(c.belonging(4<<20, c.nodes[0], c.nodes[1]))
		if degraded, err := c.nodes[0].Wait(t.Context(), []digest.Digest{d}); err != nil || degraded {
			t.Fatalf("barrier: degraded %t, %v", degraded, err)
		}
		if asked := c.count(d, 0); asked != 1 {
			t.Errorf("the blob was asked for %d times", asked)
		}
	})
}

// slowly brings a MiB a second.
type slowly struct {
	io.ReadSeekCloser
	over <-chan struct{}
}

func (s *slowly) Read(p []byte) (int, error) {
	select {
	case <-s.over:
		return 0, context.Canceled
	case <-time.After(time.Second / 16):
		return s.ReadSeekCloser.Read(p[:min(len(p), 64<<10)])
	}
}

func TestTheBarrierAsksWhoeverLacksACopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, timing(), "a", "b", "c")
		d := c.nodes[0].pushQuietly(content(1, 100_000))
		if degraded, err := c.nodes[0].Wait(t.Context(), []digest.Digest{d}); err != nil || degraded {
			t.Fatalf("barrier: degraded %t, %v", degraded, err)
		}
		if got := c.holders(d); len(got) < 2 {
			t.Errorf("holders are %v", got)
		}
	})
}

// The node that should have the blob is dead, and nobody knows yet.
func TestTheBarrierGoesRoundADeadNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, timing(), "a", "b", "c")
		b := c.belonging(5000, c.nodes[0], c.nodes[1])
		c.nodes[1].set(func() { c.nodes[1].down = true })
		c.nodes[1].stop()
		d := c.nodes[0].push(b)
		if degraded, err := c.nodes[0].Wait(t.Context(), []digest.Digest{d}); err != nil || degraded {
			t.Fatalf("barrier: degraded %t, %v", degraded, err)
		}
		if got := c.disks(d); !slices.Equal(got, []nodeID{1, 3}) {
			t.Errorf("holders are %v, want the two that are alive", got)
		}
	})
}

// A node whose disk hangs accepts every hint and fetches nothing. Only the first push waits for it. The blobs are too
// large to come with the hint.
func TestPushesGoRoundANodeThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, timing(), "a", "b", "c")
		c.nodes[1].fallBehind()
		d := c.nodes[0].push(c.belonging(100_000, c.nodes[0], c.nodes[1]))
		if degraded, err := c.nodes[0].Wait(t.Context(), []digest.Digest{d}); err != nil || degraded {
			t.Fatalf("barrier: degraded %t, %v", degraded, err)
		}
		next := c.nodes[0].push(c.belonging(100_001, c.nodes[0], c.nodes[1]))
		eventually(t, "the other node has a copy without a barrier", func() bool {
			return slices.Equal(c.holders(next), []nodeID{1, 3})
		})
	})
}

// The node that hung first is well again, and is the only one that can take the copy.
func TestPushesGoRoundTwoNodesThatHangInTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, timing(), "a", "b", "c")
		for i, hangs := range c.nodes[1:] {
			hangs.fallBehind()
			d := c.nodes[0].push(c.belonging(100_000+i, c.nodes[0], hangs))
			if degraded, err := c.nodes[0].Wait(t.Context(), []digest.Digest{d}); err != nil || degraded {
				t.Fatalf("barrier %d: degraded %t, %v", i, degraded, err)
			}
			hangs.catchUp()
		}
	})
}

func TestAConstraintRefusesOrDegrades(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := timing()
		cfg.Patience = 300 * time.Millisecond
		c := newCluster(t, cfg, "a", "b")
		c.cut(true)
		d := c.nodes[0].push(content(1, 5000))

		degraded, err := c.nodes[0].Wait(t.Context(), []digest.Digest{d})
		if !errors.Is(err, replicate.ErrCopies) {
			t.Errorf("DoNotSchedule with one copy of two: degraded %t, %v; want %v", degraded, err, replicate.ErrCopies)
		}
		c.nodes[0].set(func() { c.nodes[0].policy.Host.Refuse = false })
		degraded, err = c.nodes[0].Wait(t.Context(), []digest.Digest{d})
		if err != nil || !degraded {
			t.Errorf("ScheduleAnyway with one copy of two: degraded %t, %v; want degraded", degraded, err)
		}
		c.cut(false)
		if degraded, err = c.nodes[0].Wait(t.Context(), []digest.Digest{d}); err != nil || degraded {
			t.Errorf("when the node is back: degraded %t, %v", degraded, err)
		}
	})
}

// A zone is lost: by default that stops no push, and costs none its patience.
func TestALostZoneDoesNotHoldUpPushes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := timing()
		cfg.SoftPatience = time.Hour
		c := newCluster(t, cfg, "a", "a", "b")
		c.nodes[2].set(func() {
			c.nodes[2].down = true
			c.nodes[2].cond.Away = true
		})
		c.nodes[2].stop()
		d := c.nodes[0].push(content(1, 5000))
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		degraded, err := c.nodes[0].Wait(ctx, []digest.Digest{d})
		if err != nil || !degraded {
			t.Errorf("two copies in one zone: degraded %t, %v; want degraded", degraded, err)
		}
		c.nodes[0].set(func() { c.nodes[0].policy.Zone.Refuse = true })
		if _, err := c.nodes[0].Wait(ctx, []digest.Digest{d}); !errors.Is(err, replicate.ErrCopies) {
			t.Errorf("with DoNotSchedule for zones: %v, want %v", err, replicate.ErrCopies)
		}
	})
}

func TestAFullDiskIsNotChosen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, timing(), "a", "b", "c")
		b := c.belonging(5000, c.nodes[0], c.nodes[1])
		c.nodes[1].set(func() { c.nodes[1].cond.Full = true })
		d := c.nodes[0].push(b)
		if degraded, err := c.nodes[0].Wait(t.Context(), []digest.Digest{d}); err != nil || degraded {
			t.Fatalf("barrier: degraded %t, %v", degraded, err)
		}
		if got := c.disks(d); !slices.Equal(got, []nodeID{1, 3}) {
			t.Errorf("holders are %v, want those with room", got)
		}
	})
}

// A hint may be faster than the log.
func TestAHintWaitsForTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, timing(), "a", "b")
		late := c.nodes[1]
		eventually(t, "it has looked at all blobs", func() bool { return !late.Report().At.IsZero() })
		known := c.nodes[0].pushQuietly(content(2, 5000))
		late.fallBehind()
		d := c.nodes[0].pushQuietly(content(1, 5000))
		if err := late.Hint([]digest.Digest{known, d}); err != nil {
			t.Fatal(err)
		}
		eventually(t, "the hint is understood as far as can be", func() bool { return late.has(known) })
		late.catchUp()
		eventually(t, "the blob is fetched when it is known", func() bool { return len(c.holders(d)) == 2 })
	})
}

// The blob went to one node, the manifest goes to another, which does not know it yet.
func TestTheBarrierWaitsForBlobsThatAnotherNodeTook(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, timing(), "a", "b", "c")
		late := c.nodes[1]
		late.fallBehind()
		d := c.nodes[0].pushQuietly(content(1, 5000))
		if degraded, err := late.Wait(t.Context(), []digest.Digest{d}); err != nil || degraded {
			t.Fatalf("barrier: degraded %t, %v", degraded, err)
		}
		if got := c.holders(d); len(got) < 2 {
			t.Errorf("after the barrier only %v hold the blob", got)
		}
	})
}

// A copy is lost, and the node that takes the manifest does not know it: it hears of that
// with its own manifest at the latest.
func TestAManifestIsAdmittedByWhatIsTrueAfterIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, timing(), "a", "b", "c")
		late := c.nodes[2]
		d := c.nodes[0].push(c.belonging(5000, c.nodes[0], c.nodes[1]))
		c.settle([]digest.Digest{d})
		late.fallBehind()
		if _, err := c.nodes[1].meta.DropHolder(t.Context(), c.nodes[1].id, []digest.Digest{d}, meta.Lost{}); err != nil {
			t.Fatal(err)
		}
		known := 0
		degraded, err := late.Admit(t.Context(), []digest.Digest{d}, 0, func() error {
			known = len(c.holders(d))
			late.catchUp()
			return nil
		})
		if err != nil || degraded || known != 1 {
			t.Fatalf("made known with %d copies: degraded %t, %v; want it with 1, and then a second one", known, degraded, err)
		}
		if got := c.holders(d); len(got) < 2 {
			t.Errorf("the push ended with %v holding the blob", got)
		}
	})
}

// Clients wait half a minute for an answer: a manifest that waits twice has no more time than one that waits once.
func TestAManifestThatWaitsTwiceHasTheTimeOfOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := timing()
		cfg.Patience = 2 * time.Second
		c := newCluster(t, cfg, "a", "b")
		d := c.nodes[0].push(content(1, 100_000))
		c.settle([]digest.Digest{d})
		c.nodes[0].set(func() {
			c.nodes[0].serve = func(ctx context.Context, _ digest.Digest, _ io.ReadSeekCloser, _ int64) (
				io.ReadCloser, int64, error,
			) {
				<-ctx.Done()
				return nil, 0, ctx.Err()
			}
		})
		begun := time.Now()
		_, err := c.nodes[0].Admit(t.Context(), []digest.Digest{d}, 0, func() error {
			<-time.After(cfg.Patience * 3 / 4)
			if _, err := c.nodes[1].bytes.Remove(t.Context(), d, func() (bool, error) { return false, nil }); err != nil {
				return err
			}
			_, err := c.nodes[1].meta.DropHolder(t.Context(), c.nodes[1].id, []digest.Digest{d}, meta.Lost{})
			return err
		})
		if took := time.Since(begun); !errors.Is(err, replicate.ErrCopies) || took >= cfg.Patience*7/4 {
			t.Errorf("after %v: %v; want %v after %v", took, err, replicate.ErrCopies, cfg.Patience)
		}
	})
}

func TestAManifestThatIsRefusedIsNotMadeKnown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := timing()
		cfg.Patience = 100 * time.Millisecond
		c := newCluster(t, cfg, "a", "b")
		c.cut(true)
		d := c.nodes[0].push(content(1, 5000))
		_, err := c.nodes[0].Admit(t.Context(), []digest.Digest{d}, 0, func() error {
			t.Error("made known with one copy of two")
			return nil
		})
		if !errors.Is(err, replicate.ErrCopies) {
			t.Errorf("one copy of two: %v, want %v", err, replicate.ErrCopies)
		}
	})
}

func TestANodeAloneWaitsForNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, timing(), "")
		d := c.nodes[0].push(content(1, 5000))
		if degraded, err := c.nodes[0].Wait(t.Context(), []digest.Digest{d}); err != nil || degraded {
			t.Errorf("barrier: degraded %t, %v", degraded, err)
		}
		if _, err := c.nodes[0].read(digest.FromString("nowhere")); !errors.Is(err, errNotFound) {
			t.Errorf("a blob that is not here: %v, want %v", err, errNotFound)
		}
		if got := c.nodes[0].Report(); got != (replicate.Report{}) {
			t.Errorf("it looked at its blobs: %+v", got)
		}
	})
}
