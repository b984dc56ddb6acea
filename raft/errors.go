package raft

import (
	"errors"
	"fmt"
	"syscall"

	hraft "github.com/hashicorp/raft"
)

var (
	// ErrNoLeader is returned if there is no leader, or if this node cannot reach it. The command had no effect and will
	// have none.
	ErrNoLeader = errors.New("no leader")

	// ErrOutcomeUnknown is returned if the outcome of a command is unknown. The leader lost its role or stopped answering
	// while the command was in progress, or the context ended. The command may have taken effect, may still do so, or
	// never will.
	ErrOutcomeUnknown = errors.New("result of the command unknown")

	// ErrNotSent must be returned by implementations of [Peers] if the other node certainly did not receive the request.
	ErrNotSent = errors.New("command not sent")

	// ErrFull is returned if the disk of the log or of the state machine cannot be written. It is full, read-only or
	// defective. If the command had reached the log, it may still take effect when the disk is writable again. The node
	// recovers by itself.
	ErrFull = errors.New("disk cannot be written")

	// ErrStopped is returned if the state machine rejected an entry. No later entry is applied. The node serves reads
	// until it is restarted, and then tries the entry again. The error also wraps the cause.
	ErrStopped = errors.New("state machine stopped")

	// ErrDiverged is returned if the leader lacks an entry that this node has applied. Another node has then forgotten
	// what it acknowledged. This node keeps its data and serves unconfirmed reads. It takes no part in the cluster, even
	// after a restart, unless [Recover] is called.
	ErrDiverged = errors.New("this node has applied changes that the leader lacks")

	// ErrClosed is returned if the node is closed, or was closed while the command was in progress. In the second case
	// the outcome of the command is unknown.
	ErrClosed = errors.New("node closed")

	// ErrNotMember is returned if a server is not a member of the cluster.
	ErrNotMember = errors.New("not a member of the cluster")

	// ErrAddressInUse is returned if another member has the address. If that member came back with an empty disk, the
	// operator has to remove the old member first.
	ErrAddressInUse = errors.New("address belongs to another member")

	// ErrQuorum is returned if a change of the members would leave too few voters that the leader can reach for a
	// majority.
	ErrQuorum = errors.New("too few voters would be left")

	// ErrTooLarge is returned if a command exceeds Config.CommandMax.
	ErrTooLarge = errors.New("command too large")

	// ErrInUse is returned if another process uses the directory.
	ErrInUse = errors.New("directory in use by another process")

	// ErrDamaged is returned if the vote, or an entry after the checkpoint, was durable once and is corrupt or unreadable
	// now. See [Node.Damage].
	ErrDamaged = errors.New("log damaged")

	// ErrVoteLost is the ErrDamaged of the vote. The node could vote twice in one term; see [RenewVote].
	ErrVoteLost = fmt.Errorf("%w: the file \"vote\" has no valid copy of the last vote", ErrDamaged)

	// ErrMismatch is returned if the log and the state machine do not belong together, because one of them was removed,
	// replaced or restored alone.
	ErrMismatch = errors.New("log and state machine do not match")

	// ErrBehind is the ErrMismatch of a state machine that ends before the log begins.
	ErrBehind = fmt.Errorf("%w", ErrMismatch)
)

// translate converts an error of hashicorp/raft about a command into one of this package. It returns ErrNoLeader only
// if the command never reached the log.
func translate(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, hraft.ErrNotLeader),
		errors.Is(err, hraft.ErrLeadershipTransferInProgress),
		errors.Is(err, hraft.ErrEnqueueTimeout):
		return fmt.Errorf("%w: %w", ErrNoLeader, err)
	case errors.Is(err, hraft.ErrLeadershipLost),
		errors.Is(err, hraft.ErrAbortedByRestore):
		return fmt.Errorf("%w: %w", ErrOutcomeUnknown, err)
	case errors.Is(err, hraft.ErrRaftShutdown):
		return ErrClosed
	case isUnwritable(err):
		return fmt.Errorf("%w: %w", ErrFull, err)
	default:
		return err
	}
}

// isUnwritable reports whether the disk cannot be written at all.
func isUnwritable(err error) bool {
	for _, cause := range []error{syscall.EROFS, syscall.EIO, syscall.EACCES, syscall.EPERM} {
		if errors.Is(err, cause) {
			return true
		}
	}
	return isNoSpace(err)
}

// isNoSpace reports whether the disk is full or the quota is used up.
func isNoSpace(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}
