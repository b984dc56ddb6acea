package raft

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"time"
)

// Config configures [Start], [Recover] and [Replay]. NodeID, Dir and Log are required.
type Config struct {
	// NodeID identifies this node for ever: "<name>.<disk id>", at most 255 bytes. A node with a wiped disk must get a
	// new NodeID, because it has forgotten its votes.
	NodeID string

	// Dir has the log and the vote. It is created with mode 0700 if it does not exist.
	Dir string

	// SnapshotDir receives snapshots of other nodes. It must be on the file system of the state machine. Start deletes
	// everything in it. Empty means the directory "received" in Dir.
	SnapshotDir string

	// Log receives the log lines of the node and of the libraries that it uses.
	Log *slog.Logger

	// Listener accepts connections of other nodes. Close closes it. If nil, this node has no connection to others and
	// must be the only voter.
	Listener net.Listener

	// Dial connects to another node. It must return an error if a different server answers at the address, because the
	// log of that server would be attributed to the wrong one. It is required with a Listener.
	Dial func(ctx context.Context, to Server) (net.Conn, error)

	// Address is the address at which other nodes dial this one. It should be a host name, because it is resolved at each
	// dial. Empty means the address of Listener, or NodeID without a Listener.
	Address string

	// Peers forward commands and read requests to the leader. If nil, a node that does not lead returns ErrNoLeader.
	Peers Peers

	// LeaderWait limits how long a command waits for a leader; 0 means 2 s. Reads wait until their context ends.
	LeaderWait time.Duration

	// Roster provides what the state machine knows of the servers. With a Roster, the leader assigns votes by itself, as
	// Voters defines. If nil, votes change only by Promote and Demote.
	Roster Roster
	Voters VoterRules

	// Witness marks a node that votes but should not lead: it waits twice as long for a leader before it starts an
	// election. Other nodes learn about witnesses from Roster.
	Witness bool

	// Join prevents a node with an empty Dir from creating a cluster of one. The node waits until a leader adds it.
	Join bool

	// Full is the error that the state machine returns if its disk is full. The node then waits for room instead of
	// stopping. If nil, every error stops the state machine.
	Full error

	// Stamp, if not nil, is called on the leader for each command before it enters the log. It returns the command that
	// enters instead, and a function that is called when the command has been answered. Stamp may propose commands.
	Stamp func(ctx context.Context, command []byte) (stamped []byte, done func(), err error)

	// SegmentSize is the size in bytes of a segment of the log, which is allocated in advance; 0 means 64 MiB. The log
	// needs about two segments, and more for entries that are not truncated yet.
	SegmentSize int

	// CommandMax is the largest size of a command in bytes; 0 means 16 MiB.
	CommandMax int

	// SnapshotThreshold is the number of entries after which the log is truncated again; 0 means 8192. SnapshotInterval
	// is how often this is checked, with a random delay of up to the same length; 0 means 2 minutes. After SnapshotBytes
	// bytes of entries the log is truncated at once; 0 means four segments, but at most 32 MiB.
	SnapshotThreshold uint64
	SnapshotInterval  time.Duration
	SnapshotBytes     int64

	// TrailingLogs is how many entries are kept for followers that lag. A follower that lags further needs a whole
	// snapshot. 0 means 16384, or 128 without a Listener, but only as many as fit into SnapshotBytes.
	TrailingLogs uint64

	// Retain, if not nil, is called before each truncation of the log, and returns the last entry that may be deleted.
	// It may block. A received snapshot and the repair of a corrupt log ignore it.
	Retain func() uint64

	// Election is how long a node waits without a leader before it starts an election; 0 means 500 ms. With slow links,
	// it should be at least ten round trips. A single node never waits for it. See raftConfig for the consequences.
	Election time.Duration

	faults func(*os.File) io.ReaderAt // lets tests inject read errors into the checks of segments
}

// withDefaults returns c with every zero value replaced.
func (c Config) withDefaults() Config {
	setDefault(&c.SnapshotDir, filepath.Join(c.Dir, "received"))
	setDefault(&c.SegmentSize, 64<<20)
	setDefault(&c.CommandMax, 16<<20)
	setDefault(&c.SnapshotThreshold, 8192)
	setDefault(&c.SnapshotInterval, 2*time.Minute)
	setDefault(&c.SnapshotBytes, min(4*int64(c.SegmentSize), 32<<20))
	setDefault(&c.Election, 500*time.Millisecond)
	setDefault(&c.LeaderWait, 2*time.Second)
	setDefault(&c.Voters.Max, 5)
	setDefault(&c.Voters.Stable, 10*time.Second)
	setDefault(&c.Voters.Failed, 30*time.Second)
	if c.Address == "" && c.Listener != nil {
		c.Address = c.Listener.Addr().String()
	}
	setDefault(&c.Address, c.NodeID)
	return c
}

// trailingMax returns how many entries are kept for followers at most.
func (c Config) trailingMax() uint64 {
	switch {
	case c.TrailingLogs > 0:
		return c.TrailingLogs
	case c.Listener == nil:
		return 128 // no node needs them, but an empty log would be a special case
	}
	return 16384
}

// setDefault sets *v to value if it is zero.
func setDefault[T comparable](v *T, value T) {
	var zero T
	if *v == zero {
		*v = value
	}
}

// validate returns an error for settings that have no default.
func (c Config) validate() error {
	switch {
	case c.NodeID == "" || len(c.NodeID) > 255:
		return errors.New("config: NodeID must have 1 to 255 bytes")
	case c.Dir == "":
		return errors.New("config: Dir is missing")
	case c.Log == nil:
		return errors.New("config: Log is missing")
	case c.Listener != nil && c.Dial == nil:
		return errors.New("config: a Listener needs a Dial")
	}
	return nil
}
