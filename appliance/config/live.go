package config

import (
	"context"
	"sync/atomic"
	"time"
)

// Live has the settings as of the last reload. It is safe for concurrent use. The first call must be [Live.Set].
type Live struct{ now atomic.Pointer[configVersion] }

// A configVersion is immutable. Its channel replaced is closed when there is a newer edition.
type configVersion struct {
	Config
	replaced chan struct{}
}

// Set replaces the settings. Only one call may run at a time.
func (l *Live) Set(cfg Config) {
	before := l.now.Swap(&configVersion{Config: cfg, replaced: make(chan struct{})})
	if before != nil {
		close(before.replaced)
	}
}

// Now returns the current settings. Callers should not keep them, because a reload can change them.
func (l *Live) Now() Config { return l.now.Load().Config }

// Rates returns the current limits on requests per second. Unlike Now it copies nothing else, because every request
// needs them.
func (l *Live) Rates() Rates { return l.now.Load().Rates }

// Wait waits for the period in the settings, and follows a change of the period in the meantime. It returns false if
// ctx ends first.
func (l *Live) Wait(ctx context.Context, period func(Config) time.Duration) bool {
	began := time.Now()
	for {
		e := l.now.Load()
		t := time.NewTimer(time.Until(began.Add(period(e.Config))))
		select {
		case <-ctx.Done():
			t.Stop()
			return false
		case <-e.replaced:
			t.Stop()
		case <-t.C:
			return true
		}
	}
}
