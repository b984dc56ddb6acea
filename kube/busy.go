package kube

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"sync/atomic"
	"time"
)

// errBusy is the cause if the API server asks clients to wait, for longer than the caller can.
var errBusy = errors.New("the API server is overloaded, and asks its clients to wait")

// A retryAfterState records how long the API server asks its clients to wait. An overloaded server answers 429 with
// Retry-After (API Priority and Fairness), and client-go repeats the call after that time. The server is still
// available then, so [Cluster.Within] waits for the second answer.
type retryAfterState struct {
	until atomic.Pointer[time.Time] // nil if the server was never overloaded
}

// A busyTransport records the answers of an overloaded server.
type busyTransport struct {
	http.RoundTripper
	*retryAfterState
}

// RoundTrip implements [http.RoundTripper].
func (t busyTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := t.RoundTripper.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	seconds, err := strconv.Atoi(resp.Header.Get("Retry-After"))
	switch {
	case resp.StatusCode != http.StatusTooManyRequests && (resp.StatusCode < 500 || err != nil):
		return resp, nil
	case err != nil: // Retry-After is missing or a date, but client-go only understands seconds
		seconds = 1
		resp.Header.Set("Retry-After", "1")
	}
	if wait := time.Duration(seconds) * time.Second; wait < callMax {
		until := time.Now().Add(wait)
		t.until.Store(&until)
	}
	if r.Context().Value(onceKey{}) != nil {
		resp.Header.Del("Retry-After")
	}
	return resp, nil
}

// onceKey is the key of the value that [Once] adds to a context.
type onceKey struct{}

// Once returns a context for calls that the caller repeats itself. If the API server is overloaded, they fail at once,
// so that the caller can do something else meanwhile.
func Once(ctx context.Context) context.Context { return context.WithValue(ctx, onceKey{}, true) }

// Within returns a context for calls to the API server that a client waits for. It ends after d. If the API server is
// overloaded, it ends d after the time at which the calls are repeated, but after five seconds at the latest. The
// caller must call cancel.
func (c *Cluster) Within(ctx context.Context, d time.Duration) (_ context.Context, cancel context.CancelFunc) {
	ctx, end := context.WithCancelCause(ctx)
	began := time.Now()
	last := began.Add(max(d, callMax))
	var check func()
	check = func() {
		why, more := errSlow, time.Duration(0)
		if until := c.busy.until.Load(); until != nil && until.After(began) {
			why = errBusy
			more = min(time.Until(until.Add(d)), time.Until(last))
		}
		if more <= 0 || ctx.Err() != nil {
			end(why)
			return
		}
		time.AfterFunc(more, check)
	}
	time.AfterFunc(d, check)
	return ctx, func() { end(nil) }
}
