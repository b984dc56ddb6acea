package raft

import (
	"errors"
	"fmt"
	"os"
	"time"

	hraft "github.com/hashicorp/raft"
)

// A Standing describes the content of a directory, as far as it is known without other nodes.
type Standing struct {
	Applied   uint64    // index of the last entry that is known to be committed
	LastIndex uint64    // of the log, or of the checkpoint if the log is empty
	LastTerm  uint64    // of that entry
	LastTime  time.Time // when the leader appended it, by the leader's clock; zero if the log is empty
	Voters    []Server
	Alone     bool // this node is the only voter
}

// Replay applies the log to the state machine, up to the last entry that is known to be committed. It is for tools
// that inspect a node that is not running. There is no election and no network. Log and vote do not change, except
// that the remains of an interrupted append are removed, and that corruption is repaired as by Start. Replay verifies
// the entire log, and takes no checkpoint.
//
// It returns ErrInUse if another process uses the directory, ErrMismatch if there is no log, and ErrDamaged if the log
// is damaged.
func Replay(cfg Config, sm StateMachine) (_ Standing, err error) {
	if err := cfg.validate(); err != nil {
		return Standing{}, err
	}
	n := &Node{cfg: cfg.withDefaults(), sm: sm, gate: newGate(), closing: make(chan struct{})}
	defer func() {
		if err = errors.Join(err, n.release()); err != nil {
			err = fmt.Errorf("replay: %w", err)
		}
	}()
	if _, err := os.Stat(cfg.Dir); err != nil {
		return Standing{}, fmt.Errorf("%w: there is no log: %w", ErrMismatch, err)
	}
	at, err := n.open(readAll)
	if err != nil {
		return Standing{}, err
	}
	n.fsm = n.newFSM(at)
	if err := n.replay(at); err != nil {
		return Standing{}, err
	}
	if err := n.fsm.err; err != nil {
		return Standing{}, err
	}
	return n.standing(at)
}

func (n *Node) standing(at position) (Standing, error) {
	s := Standing{
		Applied: n.fsm.pos.index, LastIndex: at.index, LastTerm: at.term, Alone: soleVoter(n.conf, n.cfg.NodeID),
	}
	for _, v := range n.conf.Servers {
		if v.Suffrage == hraft.Voter {
			s.Voters = append(s.Voters, Server{ID: string(v.ID), Address: string(v.Address)})
		}
	}
	last, err := n.logs.LastIndex()
	if err != nil {
		return s, fmt.Errorf("read log: %w", err)
	}
	if last == 0 {
		return s, nil
	}
	var e hraft.Log
	if err := n.logs.GetLog(last, &e); err != nil {
		return s, fmt.Errorf("read entry %d: %w", last, err)
	}
	s.LastIndex = e.Index
	s.LastTerm = e.Term
	s.LastTime = e.AppendedAt
	return s, nil
}

// newFSM returns an fsm that begins at the checkpoint of the state machine.
func (n *Node) newFSM(at position) *fsm {
	m := &fsm{
		sm: n.sm, isFull: n.cfg.Full, log: n.cfg.Log, gate: n.gate, closing: n.closing,
		applied: newWatermark(at.index), pos: at, stored: true, applies: newApplies(), agreed: n.commits,
	}
	m.last.Store(&entryID{at.index, at.term})
	return m
}

// replay applies the entries after the checkpoint that are known to be committed. If this node is the only voter,
// these are all entries in its log; otherwise the commitFile has the last one.
//
// Raft would apply the same entries, but not before an election. An election needs room on the disk, and a majority if
// there are other voters. With replay, reads need not wait for that. Raft continues where replay ends or where the
// state machine has no room.
func (n *Node) replay(at position) error {
	last, err := n.logs.LastIndex()
	if err != nil {
		return fmt.Errorf("read log: %w", err)
	}
	agreed, err := n.committedIndex(at, last)
	if err != nil {
		return err
	}
	conf := at.conf
	batch := make([]*hraft.Log, 0, replayBatch)
	known, going := true, true
	for i := at.index + 1; i <= last; i++ {
		e := new(hraft.Log)
		if err := n.logs.GetLog(i, e); err != nil {
			return fmt.Errorf("read entry %d: %w", i, err)
		}
		if e.Type == hraft.LogConfiguration {
			conf = hraft.DecodeConfiguration(e.Data)
		}
		known = known && (i <= agreed || soleVoter(conf, n.cfg.NodeID))
		if known && going && reachesMachine(e.Type) {
			batch = append(batch, e)
		}
		if len(batch) == replayBatch || i == last {
			going = going && n.fsm.replay(batch)
			batch = batch[:0]
		}
	}
	n.conf = conf
	return nil
}
