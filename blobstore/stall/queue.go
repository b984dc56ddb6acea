package stall

import (
	"bytes"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// laneFull is the number of queued bytes from which a lane reports that it is full. It drops lines only from laneMax
	// on, so that running requests can still add their records.
	laneFull = 1 << 20
	laneMax  = 2 * laneFull
	// lineWait is how long a line waits for an output that has kept up so far.
	lineWait = 200 * time.Millisecond
	// flushWait is how long Flush waits.
	flushWait = 3 * time.Second
)

// A Queue writes lines in order to an output that may block. While the output keeps up, a write returns after the
// output has the line, so that a crash loses nothing. Otherwise writes return immediately until the queue is empty.
//
// A Queue is safe for concurrent use. It ignores errors of the output, as a logger does.
type Queue struct {
	to    io.Writer
	watch Watch

	mu     sync.Mutex // guards the rest; never held during a write
	lines  []line     // the first one is being written
	behind bool       // a line in the queue has waited for lineWait
}

type line struct {
	text    []byte
	lane    *Lane
	written chan struct{}
}

// NewQueue returns an empty queue for an output.
func NewQueue(to io.Writer) *Queue { return &Queue{to: to} }

// A Lane is a writer with its own room in a [Queue], so that lines of one kind cannot displace those of another.
type Lane struct {
	queue   *Queue
	size    atomic.Int64 // queued bytes
	dropped atomic.Int64
}

// NewLane adds a lane to the queue.
func (q *Queue) NewLane() *Lane { return &Lane{queue: q} }

// Write implements [io.Writer]. It queues p as one line, or drops and counts it. It never fails.
func (l *Lane) Write(p []byte) (int, error) {
	if l.size.Load() >= laneMax {
		l.dropped.Add(1)
		return len(p), nil
	}
	l.size.Add(int64(len(p)))
	q, written := l.queue, make(chan struct{})
	if behind := q.add(line{bytes.Clone(p), l, written}); !behind && !closedWithin(written, lineWait) {
		q.mu.Lock()
		q.behind = len(q.lines) > 0
		q.mu.Unlock()
	}
	return len(p), nil
}

// Full reports whether the lane will soon drop lines.
func (l *Lane) Full() bool { return l.size.Load() >= laneFull }

// Blocked reports whether the lane is full, or its output is stalled.
func (l *Lane) Blocked() bool { return l.Full() || l.queue.watch.Stalled() }

// Dropped returns the number of lines for which the lane had no room.
func (l *Lane) Dropped() int64 { return l.dropped.Load() }

// add appends a line, and reports whether the output is behind.
func (q *Queue) add(l line) (behind bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.lines = append(q.lines, l)
	if len(q.lines) == 1 {
		go q.drain(l) // ends when the queue is empty
	}
	return q.behind
}

func (q *Queue) drain(first line) {
	for l, more := first, true; more; l, more = q.next() {
		q.watch.Begin()
		_, _ = q.to.Write(l.text)
		q.watch.End()
		l.lane.size.Add(-int64(len(l.text)))
		close(l.written)
	}
}

// next removes the first line, and returns the one after it.
func (q *Queue) next() (l line, more bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.lines[0] = line{}
	q.lines = q.lines[1:]
	if len(q.lines) == 0 {
		q.behind = false
		return line{}, false
	}
	return q.lines[0], true
}

// Flush waits a few seconds at most until the output has all earlier lines. It returns those that are left.
func (q *Queue) Flush() (left [][]byte) {
	lines := q.queued()
	if len(lines) == 0 || closedWithin(lines[len(lines)-1].written, flushWait) {
		return nil
	}
	for _, l := range q.queued() {
		left = append(left, l.text)
	}
	return left
}

func (q *Queue) queued() []line {
	q.mu.Lock()
	defer q.mu.Unlock()
	return slices.Clone(q.lines)
}

func closedWithin(done <-chan struct{}, limit time.Duration) bool {
	select {
	case <-done:
		return true
	case <-time.After(limit):
		return false
	}
}
