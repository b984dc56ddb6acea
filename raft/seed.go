package raft

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft-wal/metadb"

	"skerry.dev/skerry/blobstore/durable"
)

// A SeedConfig configures [Seed]. All fields except Skip are required.
type SeedConfig struct {
	Dir    string // as Config.Dir; it must not have a log
	NodeID string // as Config.NodeID; it must be new, because this node must never have voted
	Log    *slog.Logger
	Skip   uint64 // how many indexes the new log leaves out
}

// Seed prepares cfg.Dir for a state machine from another source, for example a backup. The state machine becomes the
// beginning of a new cluster in which this node is the only voter. The argument stored is the position in the state
// machine. Seed returns the new position; the caller must store it with Checkpoint, at the index that the state
// machine has plus cfg.Skip. After that, Start continues from there. If stored is nil, because no entry was ever
// applied, Seed returns nil.
//
// After a crash in between, the caller must delete the directory with the rest of the restored data. Seed returns
// ErrInUse if another process uses the directory, and ErrMismatch if there is a log already.
func Seed(cfg SeedConfig, stored []byte) (_ []byte, err error) {
	n := &Node{cfg: Config{NodeID: cfg.NodeID, Dir: cfg.Dir, Log: cfg.Log}.withDefaults()}
	if err := n.cfg.validate(); err != nil {
		return nil, err
	}
	if stored == nil {
		return nil, nil
	}
	at, err := decodePosition(stored)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, n.release()) }()
	if err := durable.MkdirAll(cfg.Dir, 0o700); err != nil {
		return nil, fmt.Errorf("create log directory: %w", err)
	}
	if n.lock, err = lockDir(cfg.Dir); err != nil {
		return nil, err
	}
	_, err = os.Stat(filepath.Join(cfg.Dir, metadb.FileName))
	if err == nil {
		return nil, fmt.Errorf("%w: there is a log in %s already", ErrMismatch, cfg.Dir)
	}
	if !errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("look for a log: %w", err)
	}
	if n.vote, err = openVote(cfg.Dir); err != nil {
		return nil, err
	}
	// Terms never fall. The first entry of the new cluster must not have a lower term than the last one that the state
	// machine knows.
	if err := n.vote.SetUint64(keyTerm(), max(at.term, n.vote.term())); err != nil {
		return nil, err
	}
	at.index += cfg.Skip
	at.conf = n.soleConfiguration()
	at.confIndex = at.index
	cfg.Log.Info("state prepared for a new cluster", "node", cfg.NodeID, "index", at.index, "term", at.term)
	return at.encode(), nil
}
