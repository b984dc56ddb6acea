package raft

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	hraft "github.com/hashicorp/raft"

	"skerry.dev/skerry/blobstore/durable"
)

// divergedName is an empty file in Config.Dir. It keeps a diverged node stopped after a restart. Otherwise a later
// snapshot could silently replace the only copy of acknowledged commands.
const divergedName = "diverged"

// An entryID identifies an entry of the log.
type entryID struct{ index, term uint64 }

// contradicts reports whether no log can have both entries. Terms never fall within a log.
func (e entryID) contradicts(other entryID) bool {
	if e.index == 0 || other.index == 0 {
		return false
	}
	return e.index <= other.index && e.term > other.term || e.index >= other.index && e.term < other.term
}

// checkLeader stops raft and returns ErrDiverged if the request contradicts the last applied entry.
// hashicorp/raft would truncate the log, while the effect of the entry would remain.
func (n *Node) checkLeader(rpc hraft.RPC) error {
	applied := *n.fsm.last.Load() // before the term, so that the entry was committed in this term or earlier
	theirs, found := contradiction(rpc.Command, applied, n.raft.CurrentTerm())
	if !found {
		return nil
	}
	n.cfg.Log.Error("leader lacks an entry that this node has applied, serving only reads",
		"index", applied.index, "term", applied.term, "leader_index", theirs.index, "leader_term", theirs.term)
	n.gate.set(diverged, ErrDiverged)
	n.shutdown()
	if err := durable.WriteFile(filepath.Join(n.cfg.Dir, divergedName), nil, 0o600); err != nil {
		n.cfg.Log.Error("cannot record that this node has diverged", "err", err)
	}
	return ErrDiverged
}

// contradiction returns an entry of a request that contradicts applied. It ignores leaders before term, because only
// later leaders must have all committed entries.
func contradiction(request any, applied entryID, term uint64) (theirs entryID, found bool) {
	switch req := request.(type) {
	case *hraft.InstallSnapshotRequest:
		theirs = entryID{req.LastLogIndex, req.LastLogTerm}
		for _, start := range sentTermStarts(req) {
			if start.contradicts(applied) {
				theirs = start
			}
		}
		return theirs, req.Term >= term && theirs.contradicts(applied)
	case *hraft.AppendEntriesRequest:
		theirs = entryID{req.PrevLogEntry, req.PrevLogTerm}
		for _, e := range req.Entries {
			if e != nil && !theirs.contradicts(applied) {
				theirs = entryID{e.Index, e.Term}
			}
		}
		return theirs, req.Term >= term && theirs.contradicts(applied)
	}
	return entryID{}, false
}

// loadDiverged refuses commands if this node has diverged before its start.
func (n *Node) loadDiverged() error {
	_, err := os.Stat(filepath.Join(n.cfg.Dir, divergedName))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("check for divergence: %w", err)
	}
	n.gate.set(diverged, ErrDiverged)
	n.cfg.Log.Error("this node has diverged from its cluster, serving only reads")
	return nil
}

// clearDiverged lets a diverged node run again.
func (n *Node) clearDiverged() error {
	if err := os.Remove(filepath.Join(n.cfg.Dir, divergedName)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return durable.SyncDir(n.cfg.Dir)
}

// Diverged reports whether the node has stopped with [ErrDiverged]. It reads only memory.
func (n *Node) Diverged() bool { return n.gate.has(diverged) }
