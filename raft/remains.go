package raft

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"path/filepath"

	hraft "github.com/hashicorp/raft"

	"skerry.dev/skerry/blobstore/durable"
)

// This file is for stopped nodes that have lost a part of their log, or all of it.

// Reach returns the index of the last entry that the log has or is known to have had. It changes nothing.
func Reach(cfg Config) (uint64, error) {
	reach := newCommitFile(cfg).read().index
	check := logCheck{dir: cfg.Dir, upTo: noLimit}
	chain, err := check.chain()
	if errors.Is(err, fs.ErrNotExist) {
		return reach, nil
	}
	if err != nil || len(chain) == 0 {
		return reach, err
	}
	tail, err := check.salvage(chain[0])
	if len(tail.entries) > 0 {
		reach = max(reach, tail.entries[len(tail.entries)-1].index)
	}
	return max(reach, chain[0].BaseIndex-1), err
}

// Remains returns the indexes and commands of all intact entries of the log in dir, which may have gaps. An entry that
// is no command has nil. Remains changes nothing.
func Remains(dir string) iter.Seq2[uint64, []byte] {
	return func(yield func(uint64, []byte) bool) {
		for e := range (logCheck{dir: dir, upTo: noLimit}).entriesFrom(0) {
			if e.Type != hraft.LogCommand {
				e.Data = nil
			}
			if !yield(e.Index, e.Data) {
				return
			}
		}
	}
}

// PositionAt returns a position for [Seed], if the stored one cannot be trusted.
func PositionAt(index uint64) []byte { return position{index: index, term: 1}.encode() }

// RenewVote replaces a vote that is lost or outdated. stored must be the position of a snapshot with a [Node.Barrier]
// that began after the loss. A majority without this node was still in that term then. The new vote counts as cast in
// it, so the node votes only in later terms.
func RenewVote(cfg Config, stored []byte) error {
	at, err := decodePosition(stored)
	if err != nil {
		return err
	}
	if readVote(cfg.Dir).term() > at.term {
		return nil
	}
	term := binary.BigEndian.AppendUint64(nil, at.term)
	slot, err := encodeVote(0, map[string][]byte{ // the keys of hashicorp/raft
		string(keyTerm()): term, "LastVoteTerm": term, "LastVoteCand": []byte("unknown"), keyOwner: []byte(cfg.NodeID),
	})
	if err == nil {
		err = durable.WriteFile(filepath.Join(cfg.Dir, voteName), append(slot, slot...), 0o600)
	}
	if err != nil {
		return fmt.Errorf("renew vote: %w", err)
	}
	return nil
}
