package raft

import (
	"context"
	"sync"
	"sync/atomic"
)

// An indexWaiter is a rising index that callers can wait for.
type indexWaiter struct {
	index atomic.Uint64

	mu    sync.Mutex // guards risen
	risen chan struct{}
}

func newWatermark(index uint64) *indexWaiter {
	w := &indexWaiter{risen: make(chan struct{})}
	w.index.Store(index)
	return w
}

// advance sets the index and wakes waiting callers.
func (w *indexWaiter) advance(index uint64) {
	w.index.Store(index)
	w.mu.Lock()
	defer w.mu.Unlock()
	close(w.risen)
	w.risen = make(chan struct{})
}

// advanced returns a channel that is closed at the next call of advance.
func (w *indexWaiter) advanced() <-chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.risen
}

// wait waits until the index is reached. It returns errRejecting if trouble is closed first.
func (w *indexWaiter) wait(ctx context.Context, index uint64, trouble <-chan struct{}) error {
	for w.index.Load() < index {
		risen := w.advanced()
		if w.index.Load() >= index { // it was reached between the two calls
			break
		}
		select {
		case <-risen:
		case <-trouble:
			return errRejecting
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}
