package raft

import (
	"context"
	"sync"
)

// A readBatcher sends one request for many readers. A reader that arrives during a request waits for the next one. The
// answer to the first may not include commands that were acknowledged after it was sent.
type readBatcher struct {
	ask func() (index uint64, err error)

	mu   sync.Mutex     // guards the fields below
	next *readIndexCall // not started yet; nil if no reader waits
	busy bool           // the goroutine of run is active
}

// A readIndexCall is one request. index and err are valid when done is closed.
type readIndexCall struct {
	done  chan struct{}
	index uint64
	err   error
}

// wait returns the answer to a request that begins after the call of wait.
func (r *readBatcher) wait(ctx context.Context) (uint64, error) {
	mine := r.join()
	select {
	case <-mine.done:
		return mine.index, mine.err
	case <-ctx.Done():
		return 0, ctx.Err()
	}
}

func (r *readBatcher) join() *readIndexCall {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.next == nil {
		r.next = &readIndexCall{done: make(chan struct{})}
	}
	if !r.busy {
		r.busy = true
		go r.run() // ends when no reader waits
	}
	return r.next
}

func (r *readBatcher) run() {
	for now := r.begin(); now != nil; now = r.begin() {
		now.index, now.err = r.ask()
		close(now.done)
	}
}

// begin returns the next round. Readers that arrive later wait for another one.
func (r *readBatcher) begin() *readIndexCall {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := r.next
	r.next, r.busy = nil, now != nil
	return now
}
