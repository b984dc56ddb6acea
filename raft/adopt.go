package raft

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft-wal/types"
)

// Adopt prepares a stopped node for a state machine from another source in its own cluster, which has stored this
// position. It must be called before that state machine replaces the old one. Adopt raises the term of the vote to that
// of the position, and changes nothing else.
//
// It returns ErrBehind if the log does not continue the position, and ErrDamaged if a later entry may be lost. The
// term is raised in both cases. After ErrVoteLost or ErrDiverged, no state machine can help.
func Adopt(cfg Config, stored []byte) error {
	return adopt(cfg, stored, func(n *Node, at position) error {
		if !soleVoter(at.conf, cfg.NodeID) && n.startCheck(at).isEmpty() {
			return fmt.Errorf("%w: the log is empty, so only the old state machine had the acknowledged entries", ErrDamaged)
		}
		return n.continues(at)
	})
}

// Continues returns nil if the log of a stopped node has all entries after a stored position, and led to it. Otherwise
// it returns ErrMismatch or ErrDamaged. It changes nothing.
func Continues(cfg Config, stored []byte) error {
	at, err := storedPosition(stored)
	if err != nil {
		return err
	}
	n := &Node{cfg: cfg, commits: newCommitFile(cfg), vote: &voteFile{}}
	if err := n.continues(at); err != nil {
		return err
	}
	check := n.startCheck(at)
	for e := range check.entriesFrom(at.index) {
		if e.Index == at.index && e.Term == at.term || e.Index == at.index+1 && e.Term >= at.term {
			return nil
		}
		break
	}
	if check.isEmpty() && n.commits.read() == (entryID{at.index, at.term}) {
		return nil
	}
	return fmt.Errorf("%w: the log has no entry %d of term %d", ErrMismatch, at.index, at.term)
}

// DiscardLog deletes the log of a stopped node, and keeps its vote. Its state machine must have stored this position
// durably. The argument barrier must be the result of a [Node.Barrier] that began after this node had halted or
// stopped. Each entry that this node has acknowledged is then in the state machine, or will never be committed.
//
// DiscardLog returns ErrBehind if the position is before the barrier. After a crash, Start repairs the rest of the log
// or halts again.
func DiscardLog(cfg Config, stored []byte, barrier uint64) error {
	return adopt(cfg, stored, func(n *Node, at position) error {
		needed := max(barrier, n.commits.read().index)
		if barrier == 0 || at.index < needed {
			return fmt.Errorf("%w: the snapshot ends with entry %d, before the barrier %d", ErrBehind, at.index, needed)
		}
		n.commits.note(at.index, at.term)
		return replaceList(cfg.Dir, types.PersistentState{})
	})
}

// adopt locks the directory, raises the term of the vote, and calls then.
func adopt(cfg Config, stored []byte, then func(*Node, position) error) (err error) {
	if err := cfg.validate(); err != nil {
		return err
	}
	at, err := storedPosition(stored)
	if err != nil {
		return err
	}
	n := &Node{cfg: cfg.withDefaults(), gate: newGate()}
	defer func() {
		if err = errors.Join(err, n.release()); err != nil {
			err = fmt.Errorf("continue the log after a snapshot: %w", err)
		}
	}()
	if _, err := os.Stat(filepath.Join(cfg.Dir, voteName)); err != nil { // a new file would hide the loss
		return fmt.Errorf("%w: %w", ErrVoteLost, err)
	}
	if err := n.openDir(); err != nil {
		return err
	}
	if err := n.loadDiverged(); err != nil {
		return err
	}
	agreed := n.commits.read()
	switch {
	case n.Diverged(), agreed.contradicts(entryID{at.index, at.term}):
		return ErrDiverged
	case n.vote.term() < max(1, agreed.term): // a start has replaced a missing file by an empty one
		return ErrVoteLost
	case n.vote.term() < at.term:
		if err := n.vote.SetUint64(keyTerm(), at.term); err != nil {
			return err
		}
	}
	return then(n, at)
}
