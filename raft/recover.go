package raft

import (
	"errors"
	"fmt"
	"time"

	hraft "github.com/hashicorp/raft"
)

// Recover turns the content of a directory into a cluster of this node alone. It is for the case that a majority of
// the voters is lost for good. The node must not be running. All entries in its log count as committed. Entries that
// only lost nodes had are lost.
//
// Other nodes can join afterwards with empty directories. No old log may be reused, because none of them is known to
// have all acknowledged entries. The former members must never come back with their old disks: they would continue as
// the old cluster.
//
// Recover appends one entry to the log. A crash leaves the entry there or not, and Recover may be repeated. It returns
// ErrInUse if another process uses the directory, and ErrMismatch if there is nothing to recover.
func Recover(cfg Config, sm StateMachine) (err error) {
	if err := cfg.validate(); err != nil {
		return err
	}
	n := &Node{cfg: cfg.withDefaults(), sm: sm, gate: newGate()}
	defer func() {
		if err = errors.Join(err, n.release()); err != nil {
			err = fmt.Errorf("recover: %w", err)
		}
	}()
	at, err := n.open(readNeeded)
	if err != nil {
		return err
	}
	last, err := n.logs.LastIndex()
	if err != nil {
		return fmt.Errorf("read log: %w", err)
	}
	last = max(last, at.index)
	if last == 0 {
		return fmt.Errorf("%w: there is nothing to recover in %s", ErrMismatch, cfg.Dir)
	}
	if err := n.clearDiverged(); err != nil {
		return err
	}
	// The entry gets a new term, so that no other node can have written an entry with the same index and term.
	term := n.vote.term() + 1
	if err := n.vote.SetUint64(keyTerm(), term); err != nil {
		return err
	}
	err = n.logs.StoreLog(&hraft.Log{
		Index: last + 1, Term: term, Type: hraft.LogConfiguration,
		Data: hraft.EncodeConfiguration(n.soleConfiguration()), AppendedAt: time.Now(),
	})
	if err != nil {
		return err
	}
	n.commits.note(last+1, term)
	cfg.Log.Warn("recovered as the only member of the cluster", "node", cfg.NodeID, "index", last+1, "term", term)
	return nil
}
