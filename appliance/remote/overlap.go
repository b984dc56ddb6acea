package remote

import (
	"context"
	"iter"
	"sync"
	"time"

	"skerry.dev/skerry/appliance/times"
	"skerry.dev/skerry/appliance/wait"
)

// ImagesMax is the width of an [Overlap] of images. It exceeds [RequestsMax], because an image also waits for the disk
// and for earlier images.
const ImagesMax = 2 * RequestsMax

// Overlap calls work for several items at once, and yields the results in the order of the items. So the body of the
// loop is the place for everything that must keep its order, such as tags and reports.
//
// At most width items have begun without having been yielded. If the loop ends early, Overlap cancels these items and
// waits for them. The end of ctx does not end the loop, so a caller cannot take a part of the results for all of them.
func Overlap[T, R any](ctx context.Context, width int, items []T, work func(context.Context, T) R) iter.Seq2[T, R] {
	type task struct {
		turn   *turn
		result chan R
	}
	return func(yield func(T, R) bool) {
		var running sync.WaitGroup
		defer running.Wait()
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()

		lastStep := make(chan struct{})
		close(lastStep)
		var began time.Time
		begin := func(item T) task {
			began = times.Later(time.Now(), began.Add(1)) // a coarse clock must not give two items one rank
			t := task{newTurn(ctx, began, lastStep), make(chan R, 1)}
			lastStep = t.turn.stepped
			running.Go(func() {
				ctx := context.WithValue(ctx, turnKey{}, t.turn)
				t.result <- work(ctx, item)
				_ = InOrder(ctx, func() error { return nil }) // work may have left out its step
			})
			return t
		}

		var begun []task // from the current item on
		for n, item := range items {
			for len(begun) < min(width, len(items)-n) {
				begun = append(begun, begin(items[n+len(begun)]))
			}
			close(begun[0].turn.first)
			if !yield(item, <-begun[0].result) {
				return
			}
			begun = begun[1:]
		}
	}
}

// A turn is the place of an item in an [Overlap].
type turn struct {
	outer   *turn         // of the item that runs this Overlap; may be nil
	began   time.Time     // requests of earlier items go first
	setBack moment        // replaces began after a request has wasted its slot
	first   chan struct{} // closed when the loop has handled all earlier items

	earlierStep <-chan struct{} // stepped of the previous item
	stepped     chan struct{}   // closed after the first call of InOrder
	once        sync.Once
}

type turnKey struct{}

func newTurn(ctx context.Context, began time.Time, earlierStep <-chan struct{}) *turn {
	return &turn{
		outer: turnOf(ctx), began: began, first: make(chan struct{}),
		earlierStep: earlierStep, stepped: make(chan struct{}),
	}
}

func (t *turn) isFirst() bool {
	select {
	case <-t.first:
		return true
	default:
		return false
	}
}

// turnOf returns nil outside of an [Overlap].
func turnOf(ctx context.Context) *turn {
	t, _ := ctx.Value(turnKey{}).(*turn)
	return t
}

// AwaitTurn waits until all items before the item of ctx are finished, in each enclosing [Overlap]. The caller must
// hold no slot and no lock that an earlier item may need.
func AwaitTurn(ctx context.Context) error {
	for t := turnOf(ctx); t != nil; t = t.outer {
		if err := wait.Closed(ctx, t.first); err != nil {
			return err
		}
	}
	return nil
}

// InOrder runs one short step of an item after the same step of all earlier items of its [Overlap]. Unlike [AwaitTurn],
// it does not wait for the rest of their work. Only the first step of an item is ordered.
func InOrder(ctx context.Context, step func() error) error {
	t := turnOf(ctx)
	if t == nil {
		return step()
	}
	if err := wait.Closed(ctx, t.earlierStep); err != nil {
		return err
	}
	defer t.once.Do(func() { close(t.stepped) })
	return step()
}
