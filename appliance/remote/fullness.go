package remote

import (
	"context"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// A bad layer and a registry without a free connection can send the same 503, for hours. A control request tells them
// apart. It asks for one byte of a blob that is arriving, and that is therefore good.

// A control sends a control request, and reports whether the registry has rejected it.
type control func(context.Context) (rejected bool)

type controlKey struct{}

// withControl returns the context for a request, with the control for its blob.
func (c *Client) withControl(ctx context.Context, r Repository, what string) context.Context {
	blob, _, _ := strings.Cut(what, "?")
	send := control(func(ctx context.Context) bool {
		ctx, cancel := limited(withoutJob(ctx))
		defer cancel()
		response, err := c.ask(ctx, r, http.MethodGet, blob, http.Header{"Range": {"bytes=0-0"}})
		if err != nil {
			return Temporary(err)
		}
		_ = response.Body.Close() // only the status counts
		return false
	})
	return context.WithValue(ctx, controlKey{}, &send)
}

// fullness finds out whether running downloads keep all new requests out. It is safe for concurrent use.
type fullness struct {
	streamed moment                  // bytes of a long download
	control  atomic.Pointer[control] // of that download
	full     moment                  // control requests were rejected for pauseLong

	mu            sync.Mutex // guards the rest; held during a control request, so callers only try it
	next          time.Time  // of the next control request
	rejectedSince time.Time
}

// recordStream records that a long download has received bytes.
func (f *fullness) recordStream(r *http.Request) {
	if send, is := r.Context().Value(controlKey{}).(*control); is {
		f.control.Store(send)
		f.streamed.set()
	}
}

// isFull may send a control request. One rejection proves nothing, because a limit on requests also causes some.
func (f *fullness) isFull(ctx context.Context) bool {
	if f.streamed.within(gapMin) && f.mu.TryLock() {
		defer f.mu.Unlock()
		f.checkLocked(ctx)
	}
	return f.full.within(gapMin)
}

func (f *fullness) checkLocked(ctx context.Context) {
	sent := time.Now()
	if sent.Before(f.next) {
		return
	}

	send := *f.control.Load()
	if !send(ctx) {
		f.rejectedSince, f.next = time.Time{}, time.Now().Add(pauseLong)
		return
	}

	if f.rejectedSince.IsZero() || sent.Sub(f.next) > awayMax {
		f.rejectedSince = sent
	}
	f.next = time.Now().Add(NotablePause)
	if time.Since(f.rejectedSince) >= pauseLong && f.streamed.within(gapMin) {
		f.full.set()
	}
}
