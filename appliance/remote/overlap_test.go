package remote_test

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/wait"
)

// The model is a plain loop: whatever the items wait for, their steps and results have its order.
func TestOverlapKeepsTheOrderOfALoop(t *testing.T) {
	for seed := range uint64(200) {
		synctest.Test(t, func(t *testing.T) { checkOverlap(t, seed) })
	}
}

type overlapItem struct {
	n             int
	before, after time.Duration
	steps, waits  bool
}

func checkOverlap(t *testing.T, seed uint64) {
	t.Helper()
	random := rand.New(rand.NewPCG(seed, 0))
	pause := func() time.Duration { return time.Duration(1 + random.IntN(100)) }
	items := make([]overlapItem, random.IntN(40))
	for n := range items {
		items[n] = overlapItem{n, pause(), pause(), random.IntN(3) > 0, random.IntN(5) == 0}
	}
	width, last := 1+random.IntN(8), random.IntN(60)
	var yielded, begun, ended atomic.Int64
	var steps []int
	work := func(ctx context.Context, i overlapItem) int {
		begun.Add(1)
		defer ended.Add(1)
		wait.For(ctx, i.before)
		if i.steps {
			_ = remote.InOrder(ctx, func() error { // fails after the end of the loop
				steps = append(steps, i.n)
				return nil
			})
		}
		if i.waits && remote.AwaitTurn(ctx) == nil && int(yielded.Load()) != i.n {
			t.Errorf("seed %d: item %d has its turn after %d results", seed, i.n, yielded.Load())
		}
		wait.For(ctx, i.after)
		return i.n
	}
	for i, n := range remote.Overlap(t.Context(), width, items, work) {
		synctest.Wait()
		if n != i.n || n != int(yielded.Load()) || int(begun.Load()) != min(n+width, len(items)) {
			t.Errorf("seed %d: result %d of item %d, after %d others; %d have begun", seed, n, i.n, yielded.Load(), begun.Load())
		}
		if yielded.Add(1); n == last {
			break
		}
	}
	if int(yielded.Load()) != min(last+1, len(items)) || begun.Load() != ended.Load() || !slices.IsSorted(steps) {
		t.Errorf("seed %d: %d results, %d begun, %d ended, steps %v", seed, yielded.Load(), begun.Load(), ended.Load(), steps)
	}
}

func TestAnItemHasItsTurnOnlyAfterItsOuterItem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		image := func(ctx context.Context, takes time.Duration) bool {
			return remote.AwaitTurn(ctx) == nil && wait.For(ctx, takes)
		}
		repository := func(ctx context.Context, takes time.Duration) int {
			return len(maps.Collect(remote.Overlap(ctx, 2, []time.Duration{takes, 2 * takes}, image)))
		}
		done := maps.Collect(remote.Overlap(t.Context(), 2, []time.Duration{time.Second, time.Minute}, repository))
		if took := time.Since(began); took != 3*time.Second+3*time.Minute {
			t.Errorf("%v took %v, want the sum of all", done, took)
		}
	})
}
