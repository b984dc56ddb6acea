package server

import (
	"sync"
	"time"
)

const (
	// busyFor is the period over which the load is averaged.
	busyFor = 100 * time.Millisecond
	// busyThreshold is the average number of running requests from which a node counts as busy.
	busyThreshold = 2
)

// A loadMeter measures whether clients keep this node busy, so that background work can wait. It is safe for concurrent
// use. The zero value is ready.
type loadMeter struct {
	mu     sync.Mutex
	until  time.Time     // the end of the current period
	spent  time.Duration // on requests that ended in the current period
	before time.Duration // on requests that ended in the period before
}

// add records a request that took d and has ended.
func (l *loadMeter) add(d time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.advancePeriodLocked()
	l.spent += d
}

// Busy reports whether clients keep this node busy.
func (l *loadMeter) Busy() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.advancePeriodLocked()
	return max(l.spent, l.before) >= busyThreshold*busyFor
}

// advancePeriodLocked begins a new period if the current one is over. The caller must hold l.mu.
func (l *loadMeter) advancePeriodLocked() {
	now := time.Now()
	if now.Before(l.until) {
		return
	}
	l.before = 0
	if now.Sub(l.until) < busyFor {
		l.before = l.spent
	}
	l.until, l.spent = now.Add(busyFor), 0
}
