package raft

import (
	"time"

	hraft "github.com/hashicorp/raft"
)

const (
	// noticeEvery is how long a follower may not know that entries are committed, if it does not wait for them. So it
	// applies several of them in one transaction.
	noticeEvery = 20 * time.Millisecond
	// pushEvery is how often an up-to-date follower is sent the commit index although it has not changed. This matters
	// only if the follower was restarted and this node has not noticed it.
	pushEvery = time.Second
)

// hashicorp/raft sends the commit index to its followers with the next entries. If there are none, it waits for
// CommitTimeout, 50 to 100 ms. On an idle cluster, each command of a follower would take so long, and each read after
// a command. With a short CommitTimeout, the leader would send messages all the time.
//
// So CommitTimeout is short, and the transport holds back a message without news. It sends the message when new
// entries were appended, which it adds, or when the follower should learn the commit index. That is at once if it
// waits for an entry, and otherwise after noticeEvery.

// isHeartbeat reports whether a message is a heartbeat. Other messages bring the log of a follower up to date.
func isHeartbeat(req *hraft.AppendEntriesRequest) bool {
	return len(req.Entries) == 0 && req.PrevLogEntry == 0
}

// limitCommit lowers the commit index of a message to the last entry that both logs have in common if the follower
// accepts the message. A follower with hashicorp/raft applies all its entries up to the commit index. Without the
// limit, it would also apply later entries that a former leader left there and that were never committed.
// hashicorp/raft reads the commit index after it has chosen the entries, so the index can be higher.
func limitCommit(req *hraft.AppendEntriesRequest) {
	req.LeaderCommitIndex = min(req.LeaderCommitIndex, req.PrevLogEntry+uint64(len(req.Entries)))
}

// A commitNotice is a commit index that was sent to a follower, and when.
type commitNotice struct {
	commit uint64
	sent   time.Time
}

// waitForNews holds back a message without entries to a follower that received the notice last. It writes the commit
// index into the message if the follower should learn it now. It returns the last notice after this message.
func (c *heartbeatTransport) waitForNews(
	id hraft.ServerID, req *hraft.AppendEntriesRequest, last commitNotice,
) commitNotice {
	raft := c.raft.Load()
	if raft == nil || isHeartbeat(req) {
		return last
	}
	req.LeaderCommitIndex = min(req.LeaderCommitIndex, last.commit)
	lost := c.lost.advanced()
	enough := time.NewTimer(pushEvery)
	defer enough.Stop()
	for {
		applied := c.applied.advanced()
		appended := c.tail.advanced()
		wanted := c.wanted.advanced()
		c.addNewest(req)
		commit := (*raft).CommitIndex()
		if (*raft).CurrentTerm() != req.Term {
			return last // another node may lead now, and may have replaced the entry before the commit index rose
		}
		commit = min(commit, req.PrevLogEntry+uint64(len(req.Entries))) // see limitCommit
		pause := noticeEvery - time.Since(last.sent)
		if commit > last.commit && (pause <= 0 || c.awaits(id, last.commit)) {
			req.LeaderCommitIndex = commit
			return commitNotice{commit, time.Now()}
		}
		if len(req.Entries) > 0 || c.tail.index.Load() > req.PrevLogEntry {
			return last
		}
		var due <-chan time.Time
		if commit > last.commit {
			applied, due = nil, time.After(pause)
		}
		select {
		case <-applied:
		case <-appended:
		case <-wanted:
		case <-due:
		case <-lost: // the follower may have been restarted
			return last
		case <-c.closing:
			return last
		case <-enough.C:
			return last
		}
	}
}

// addNewest adds the entries that were appended last to a message without entries, if the message ends just before
// them. Otherwise hashicorp/raft would need another message for them. Their term shows that this node appended them as
// the sender of the message. hashicorp/raft itself must send all other entries than commands, because it changes the
// members only after it has appended the entry.
func (c *heartbeatTransport) addNewest(req *hraft.AppendEntriesRequest) {
	newest := c.newest.Load()
	if len(req.Entries) > 0 || newest == nil || (*newest)[0].Index != req.PrevLogEntry+1 {
		return
	}
	for _, e := range *newest {
		if e.Type != hraft.LogCommand || e.Term != req.Term {
			return
		}
	}
	req.Entries = *newest
}
