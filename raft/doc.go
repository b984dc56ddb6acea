// Package raft replicates commands: every node applies the same commands in the same order, and no acknowledged
// command is lost.
//
// A [Node] keeps the raft log in a directory and feeds a [StateMachine], which the caller implements. A single node is
// a cluster of one voter. It has the same log and the same recovery, but no network. A command takes this way:
//
//	Propose(command)
//	   │  refused at once if the disk is full or the state machine has stopped
//	   ▼
//	raft (leader)        combines waiting commands into a batch
//	   │
//	   ▼
//	logStore.StoreLogs   raft-wal: one append, one fsync ── durable here
//	   │
//	   ▼                 (with more voters: the same on a majority)
//	committed
//	   │
//	   ▼
//	fsm.ApplyBatch       StateMachine.Apply: one transaction for the batch, which
//	   │                 also stores the position (index, term, configuration)
//	   ▼
//	Propose returns the result of Apply
//
// The state machine does not sync its transactions, because the log is durable. From time to time the state machine
// makes a checkpoint. At every start it begins at its last checkpoint, and the entries after it are applied again.
// Replay begins with exactly the next entry, so that each command takes effect once. With more voters, a node that
// reaches none of them applies as much as before its stop. So a snapshot is just a checkpoint, and the log is
// truncated only up to one.
//
// Config.Dir has these files. Only one process at a time may use the directory.
//
//	*.wal        segments of the log
//	wal-meta.db  list of the segments
//	vote         term and vote
//	agreed       index up to which the log is known to be committed
//	diverged     exists if a leader lacked an applied entry; see [ErrDiverged]
//	received/    snapshots that are being received
//
// Each entry has a checksum, which is verified at each read. Log and vote are also verified at a start, and daily. The
// node repairs them if that loses nothing after the checkpoint. Otherwise it halts; see [Node.Damage].
//
// With more voters, a follower forwards commands and read requests to the leader through [Peers]. It answers when its
// own state machine has caught up. Reads are always confirmed by a majority and never rely on a lease:
//
//	ReadIndex ──▶ one request for all waiting readers ──▶ leader
//	                 commit index now; a majority that answers heartbeats sent
//	                 after that; still the same term ──▶ index
//	   wait until the state machine here has reached index ◀──┘
//
// The package does not interpret commands, opens no sockets and reads no configuration files. The caller provides a
// listener and a dial function.
//
// Within this package, hraft is the library hashicorp/raft.
package raft
