package raft

import (
	"cmp"
	"errors"
	"fmt"
	"sync"
)

// A rejectReason is a reason to refuse commands.
type rejectReason int

const (
	logFull      rejectReason = iota // the log cannot be appended to
	machineFull                      // the state machine has no room to apply entries
	voteLost                         // the vote cannot be written
	logStalled                       // an append or the main loop hangs
	applyStalled                     // the state machine hangs
	stopped                          // the state machine rejected an entry; permanent
	diverged                         // the leader lacks an applied entry; permanent
	damaged                          // the vote or an entry is lost; permanent
	closed                           // the node is closed; permanent
	rejectReasonCount
)

// A commandGate refuses commands while there is a rejectReason, and wakes callers that wait for an answer. So no caller
// hangs on a full disk.
type commandGate struct {
	mu     sync.Mutex // guards the fields below; never held during slow operations
	causes [rejectReasonCount]error
	shut   chan struct{} // closed while any cause is set; replaced when the last one ends
}

func newGate() *commandGate { return &commandGate{shut: make(chan struct{})} }

// set records a reason, or its end if cause is nil. It reports whether this is a change.
func (g *commandGate) set(t rejectReason, cause error) bool {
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

// enter returns a channel that is closed when a reason to reject arises. If there is one already, it also returns its
// error.
func (g *commandGate) enter() (<-chan struct{}, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.shut, g.errLocked()
}

// err returns nil while commands are accepted, otherwise the reason.
func (g *commandGate) err() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.errLocked()
}

func (g *commandGate) errLocked() error {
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

// has reports whether the reason t applies.
func (g *commandGate) has(t rejectReason) bool { return g.cause(t) != nil }

// cause returns the cause of the reason t, or nil.
func (g *commandGate) cause(t rejectReason) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.causes[t]
}
