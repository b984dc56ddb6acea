package raft

import (
	"cmp"
	"errors"
	"fmt"
	"sync"
)

// A trouble is a reason to refuse commands.
type trouble int

const (
	logFull      trouble = iota // the log cannot be appended to
	machineFull                 // the state machine has no room to apply entries
	voteLost                    // the vote cannot be written
	logStalled                  // an append or the main loop hangs
	applyStalled                // the state machine hangs
	stopped                     // the state machine rejected an entry; permanent
	diverged                    // the leader lacks an applied entry; permanent
	damaged                     // the vote or an entry is lost; permanent
	closed                      // the node is closed; permanent
	troubles
)

// A gate refuses commands while there is a trouble, and wakes callers that wait for an answer. So no caller hangs on a
// full disk.
type gate struct {
	mu     sync.Mutex // guards the fields below; never held during slow operations
	causes [troubles]error
	shut   chan struct{} // closed while any cause is set; replaced when the last one ends
}

func newGate() *gate { return &gate{shut: make(chan struct{})} }

// set records a trouble, or its end if cause is nil. It reports whether this is a change.
func (g *gate) set(t trouble, cause error) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if (g.causes[t] == nil) == (cause == nil) {
		return false
	}
	was := g.errLocked() != nil
	g.causes[t] = cause
	switch is := g.errLocked() != nil; {
	case is && !was:
		close(g.shut)
	case was && !is:
		g.shut = make(chan struct{})
	}
	return true
}

// enter returns a channel that is closed when a trouble begins. If there is one already, it also returns its error.
func (g *gate) enter() (<-chan struct{}, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.shut, g.errLocked()
}

// err returns nil while commands are accepted, otherwise the reason.
func (g *gate) err() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.errLocked()
}

func (g *gate) errLocked() error {
	switch {
	case g.causes[closed] != nil:
		return ErrClosed
	case g.causes[diverged] != nil:
		return ErrDiverged
	case g.causes[damaged] != nil:
		return g.causes[damaged]
	case g.causes[stopped] != nil:
		return fmt.Errorf("%w: %w", ErrStopped, g.causes[stopped])
	}
	full := errors.Join(g.causes[logFull], g.causes[machineFull], g.causes[voteLost])
	if full != nil {
		return fmt.Errorf("%w: %w", ErrFull, full)
	}
	return cmp.Or(g.causes[applyStalled], g.causes[logStalled])
}

// has reports whether there is the trouble t.
func (g *gate) has(t trouble) bool { return g.cause(t) != nil }

// cause returns the cause of the trouble t, or nil.
func (g *gate) cause(t trouble) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.causes[t]
}
