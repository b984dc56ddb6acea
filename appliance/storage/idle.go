package storage

import (
	"cmp"
	"context"
	"net/http"
	"os"
	"sync/atomic"
	"time"

	"skerry.dev/skerry/appliance/wait"
)

// wakeMax is how long a request waits for the check of a disk, which may hang.
const wakeMax = 250 * time.Millisecond

// testWriteEvery is how often the disk is tested by a write. A hung write counts as a stall after at most 32 seconds,
// so a node without pushes notices a hung disk within 90 seconds.
const testWriteEvery = 55 * time.Second

// A diskPacer times the checks of the disk. They are rarer on an idle node. A request then waits for a new check, so
// that its response does not depend on an old one (I15).
type diskPacer struct {
	running atomic.Int64                  // requests
	request chan struct{}                 // has a value if a request has begun since the last pause; immutable
	mounted chan struct{}                 // has a value if the mounts have changed since the last pause; immutable
	check   atomic.Pointer[chan struct{}] // closed after the next check; nil unless the node is idle
	tested  atomic.Pointer[time.Time]     // the last test write; nil before the first one

	lastWork time.Time // owned by the caller of next
}

// Awake serves h. While requests arrive or run, the disk is checked every second.
func (s *Store) Awake(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.pacer.running.Add(1)
		defer s.pacer.running.Add(-1)
		s.pacer.wake()
		h.ServeHTTP(w, r)
	})
}

// Activity returns a channel that is closed within a second, unless this is an idle single node.
func (s *Store) Activity() <-chan struct{} { return s.Cluster.Activity.Next() }

// wake ends the pause of an idle node, and waits for the check.
func (p *diskPacer) wake() {
	check := p.check.Load()
	p.noteRequest()
	if check == nil {
		return
	}
	select {
	case <-*check:
	case <-time.After(wakeMax):
		p.check.CompareAndSwap(check, nil) // later requests do not wait for a hung disk
	}
}

func (p *diskPacer) noteRequest() {
	select {
	case p.request <- struct{}{}:
	default:
	}
}

// checked releases the requests that wait for a check.
func (p *diskPacer) checked() {
	if check := p.check.Swap(nil); check != nil {
		close(*check)
	}
}

// noteTestWrite records that a test write has succeeded.
func (p *diskPacer) noteTestWrite() { p.tested.Store(new(time.Now())) }

// untilTestWrite returns the time until the next test write is due.
func (p *diskPacer) untilTestWrite() time.Duration {
	last := p.tested.Load()
	if last == nil {
		return 0
	}
	return testWriteEvery - time.Since(*last)
}

// restTime returns the pause of an idle node. It ends when a test write is due. A failed one is repeated each second.
func (p *diskPacer) restTime() time.Duration {
	return min(wait.RestTime(p.lastWork), max(p.untilTestWrite(), time.Second))
}

// next waits until the next check is due. It returns false if ctx ends first. It notifies activity if the node is busy
// or has requests. Closing changed ends a rest.
func (p *diskPacer) next(ctx context.Context, busy bool, changed <-chan struct{}, activity *wait.Signal) bool {
	select {
	case <-p.request:
		busy = true
	default:
	}
	if busy || p.running.Load() > 0 {
		p.restLightly()
		activity.Notify()
		select {
		case <-p.mounted:
		case <-time.After(wait.UntilTick(time.Second)):
		case <-ctx.Done():
		}
		return ctx.Err() == nil
	}
	p.check.Store(new(make(chan struct{})))
	select {
	case <-p.request:
		activity.Notify()
		p.noteRequest() // more requests are likely to follow
	case <-changed:
	case <-p.mounted:
	case <-time.After(p.restTime()):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// restLightly limits the next rest to a few seconds.
func (p *diskPacer) restLightly() { p.lastWork = time.Now() }

// mountLoop ends the pause after each mount and unmount, until ctx ends. If the kernel does not report them, the next
// periodic check finds them.
func (p *diskPacer) mountLoop(ctx context.Context, file string) error {
	mounts, err := os.Open(cmp.Or(file, "/proc/self/mountinfo"))
	if err != nil {
		return nil
	}
	context.AfterFunc(ctx, func() { _ = mounts.Close() })
	if events, err := mounts.SyscallConn(); err == nil {
		// The file becomes readable again with each change. Read returns when it is closed.
		_ = events.Read(func(uintptr) (done bool) {
			select {
			case p.mounted <- struct{}{}:
			default:
			}
			return false
		})
	}
	return nil
}
