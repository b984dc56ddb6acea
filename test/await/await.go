// Package await lets tests wait for a condition by polling, and finds free ports for the servers that they start.
//
//	await.Within(time.Minute).Until(t, "the node leads", node.Leads)
//
// A package that uses one limit everywhere names it once:
//
//	var eventually = await.Within(time.Minute).Until
//
// Polling starts no goroutine and uses only package time, so it follows the fake time of testing/synctest.
package await

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/wait"
)

// A poll that starts a program uses more CPU than the work that it waits for. So by default, a pause is pauseFactor
// times as long as the last poll, within these bounds.
const (
	pauseFactor = 4
	pauseMin    = 50 * time.Millisecond
	pauseMax    = time.Second
)

// backoffMax is the most that WithBackoff adds to a pause.
const backoffMax = 3 * time.Second

var errFalse = errors.New("the condition is false")

// A Poller repeats a check until it succeeds or a time limit has passed. It is immutable.
type Poller struct {
	limit   time.Duration
	every   time.Duration // 0 means the default pause
	backoff bool
	details func() string // may be nil
}

// Within returns a Poller with a time limit. It gives up only after a poll that began past the limit, so one slow poll
// on a busy machine does not fail a test.
func Within(limit time.Duration) Poller { return Poller{limit: limit} }

// Every sets a fixed pause between two polls. Use it for cheap checks, and for states that last only briefly.
func (p Poller) Every(pause time.Duration) Poller {
	p.every = pause
	return p
}

// WithBackoff adds a tenth of the elapsed time to each pause, so that a long wait leaves the CPU to other tests.
func (p Poller) WithBackoff() Poller {
	p.backoff = true
	return p
}

// Showing adds the result of details, such as a log or a status, to the message of a timeout.
func (p Poller) Showing(details func() string) Poller {
	p.details = details
	return p
}

// Until polls until is returns true. At the limit it fails the test; what describes the condition.
func (p Poller) Until(t testing.TB, what string, is func() bool) {
	t.Helper()
	p.Success(t, what, func() error {
		if !is() {
			return errFalse
		}
		return nil
	})
}

// Success polls until try returns nil. At the limit it fails the test with the last error.
func (p Poller) Success(t testing.TB, what string, try func() error) {
	t.Helper()
	// Cleanup functions also poll, and they run after the context of the test has ended.
	if err := p.Poll(context.WithoutCancel(t.Context()), try); err != nil {
		t.Fatalf("%s: %v", what, err)
	}
}

// Poll is like Success for callers without a test. At the limit, or if ctx ends, it wraps the last error of try.
func (p Poller) Poll(ctx context.Context, try func() error) error {
	first := time.Now()
	for {
		began := time.Now()
		err := try()
		if err == nil {
			return nil
		}
		elapsed := began.Sub(first)
		if elapsed >= p.limit {
			return p.timeout(err)
		}
		if !wait.For(ctx, p.pause(time.Since(began), elapsed)) {
			return errors.Join(ctx.Err(), err)
		}
	}
}

func (p Poller) pause(lastPoll, elapsed time.Duration) time.Duration {
	pause := p.every
	if pause == 0 {
		pause = min(max(pauseMin, pauseFactor*lastPoll), pauseMax)
	}
	if p.backoff {
		pause += min(elapsed/10, backoffMax)
	}
	return pause
}

func (p Poller) timeout(last error) error {
	if p.details == nil {
		return fmt.Errorf("not within %s: %w", p.limit, last)
	}
	return fmt.Errorf("not within %s: %w\n%s", p.limit, last, p.details())
}
