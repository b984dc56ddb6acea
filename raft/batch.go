package raft

import (
	"sync"
	"time"

	hraft "github.com/hashicorp/raft"
)

const (
	// gatherMax is how long a command waits for the commands before it.
	gatherMax = 20 * time.Millisecond
	// gatherFew is the number of commands in progress from which on no command waits. hashicorp/raft then has enough of
	// them to fill its batches. It must be less than maxBatch, so that hashicorp/raft takes waiting commands at once.
	gatherFew = maxBatch / 2
	// gatherNext is how long commands wait after the ones before them were applied. With 8 clients that push, it saves a
	// tenth of the CPU time of all nodes, and costs no time.
	gatherNext = 2 * time.Millisecond
	// gatherMany is the number of commands, with the ones before, from which on they wait for gatherNext.
	gatherMany = 4
)

// A batcher passes commands to hashicorp/raft in batches. A command that arrives while others are in progress waits
// until these are applied, and then goes on with all others that have arrived meanwhile. If there are many, they also
// wait a moment for the next commands of those callers whose commands were just applied.
//
// With several voters, each batch costs a sync, a message and a transaction on every node. Without a batcher,
// hashicorp/raft would begin the next batch as soon as its own disk is ready, with the one or two commands that have
// arrived since.
type batcher struct {
	apply func(command []byte, timeout time.Duration) hraft.ApplyFuture

	mu      sync.Mutex // guards the fields below; never held while apply runs
	running int        // commands that were passed on and are not finished
	passed  int        // commands that were passed on since there were none in progress
	waiting []*waitingCommand
	late    *time.Timer // calls release if the commands before take too long; nil if no command waits
}

// A waitingCommand waits until it is passed to hashicorp/raft. future is valid when passed is closed.
type waitingCommand struct {
	command []byte
	until   time.Time // when hashicorp/raft must have taken it
	passed  chan struct{}
	future  hraft.ApplyFuture
}

// start passes on a command, perhaps after gatherMax. The caller must call Error of the future exactly once.
func (b *batcher) start(command []byte, timeout time.Duration) hraft.ApplyFuture {
	b.mu.Lock()
	if b.running+len(b.waiting) == 0 || b.running+len(b.waiting) >= gatherFew {
		b.runLocked(1)
		b.mu.Unlock()
		return batchFuture{b.apply(command, timeout), b}
	}
	c := &waitingCommand{command: command, until: time.Now().Add(timeout), passed: make(chan struct{})}
	b.waiting = append(b.waiting, c)
	if b.late == nil {
		b.late = time.AfterFunc(gatherMax, b.release)
	}
	b.mu.Unlock()
	<-c.passed
	return batchFuture{c.future, b}
}

// release passes on all waiting commands. One goroutine does so for all, because hashicorp/raft takes only those that
// are there when it begins a batch.
func (b *batcher) release() {
	b.mu.Lock()
	now := b.takeLocked()
	b.mu.Unlock()
	b.pass(now)
}

// finished records the end of a command.
func (b *batcher) finished() {
	b.mu.Lock()
	var now []*waitingCommand
	b.running--
	switch {
	case b.running > 0 || len(b.waiting) == 0:
	case b.passed+len(b.waiting) < gatherMany:
		now = b.takeLocked()
	default:
		b.late.Reset(gatherNext)
	}
	b.mu.Unlock()
	b.pass(now)
}

// runLocked counts n commands that are passed on.
func (b *batcher) runLocked(n int) {
	if b.running == 0 {
		b.passed = 0
	}
	b.running, b.passed = b.running+n, b.passed+n
}

func (b *batcher) takeLocked() []*waitingCommand {
	now := b.waiting
	b.waiting = nil
	b.runLocked(len(now))
	if b.late != nil {
		b.late.Stop()
		b.late = nil
	}
	return now
}

// pass passes on commands. If hashicorp/raft takes none, because the disk hangs, all of them together fail after the
// timeout of one.
func (b *batcher) pass(now []*waitingCommand) {
	for _, c := range now {
		c.future = b.apply(c.command, max(time.Until(c.until), 1)) // 0 would mean no limit
	}
	for _, c := range now {
		close(c.passed)
	}
}

// A batchFuture tells its batcher when the command is finished.
type batchFuture struct {
	hraft.ApplyFuture
	b *batcher
}

// Error implements hraft.Future.
func (f batchFuture) Error() error {
	defer f.b.finished()
	return f.ApplyFuture.Error()
}
