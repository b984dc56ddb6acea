package raft

import (
	"bytes"
	"encoding/binary"
	"io"
	"sort"

	hraft "github.com/hashicorp/raft"
)

// The last entry of a snapshot does not show whether the snapshot includes what its receiver has applied. The first
// entry of each term does. So a node remembers these entries beyond the truncation of its log, and sends them with
// each snapshot.
const (
	keyTermStarts = "TermStarts" // in the voteFile
	termStartsMax = 128          // they fill half a slot
)

// termStarts returns the first known entry of each recent term. All of them are committed. A read error only ends the
// list early.
func (n *Node) termStarts() []entryID {
	starts := decodeIDs(n.vote.get(keyTermStarts))
	applied := n.fsm.last.Load()
	if id, err := n.logs.entryID(applied.index); err != nil || id != *applied {
		return starts // a snapshot has superseded the log
	}
	first, _ := n.logs.FirstIndex()
	var known entryID
	if len(starts) > 0 {
		known = starts[len(starts)-1]
	}
	for known.term < applied.term && first <= applied.index {
		next := *applied
		sort.Search(int(applied.index-first), func(i int) bool {
			id, err := n.logs.entryID(first + uint64(i))
			if err != nil || id.term <= known.term {
				return false
			}
			next = id
			return true
		})
		starts, known = append(starts, next), next
	}
	return starts[max(0, len(starts)-termStartsMax):]
}

// saveTermStarts writes only if there was an election since the last call.
func (n *Node) saveTermStarts() {
	starts := encodeIDs(n.termStarts()...)
	if bytes.Equal(starts, n.vote.get(keyTermStarts)) {
		return
	}
	if err := n.vote.set(keyTermStarts, starts); err != nil {
		n.cfg.Log.Warn("cannot save the first entries of terms", "err", err)
	}
}

// A termsTransport sends the termStarts with each snapshot.
type termsTransport struct {
	*heartbeatTransport
	node *Node
}

// termsMagic precedes the termStarts in the field Peers. hashicorp/raft reads it only in snapshots of version 0.
const termsMagic = "skterms1"

// InstallSnapshot implements hraft.Transport.
func (t termsTransport) InstallSnapshot(id hraft.ServerID, target hraft.ServerAddress,
	req *hraft.InstallSnapshotRequest, resp *hraft.InstallSnapshotResponse, data io.Reader,
) error {
	req.Peers = append([]byte(termsMagic), encodeIDs(t.node.termStarts()...)...)
	return t.heartbeatTransport.InstallSnapshot(id, target, req, resp, data)
}

// sentTermStarts returns the termStarts of the sender, or nil if the request has none.
func sentTermStarts(req *hraft.InstallSnapshotRequest) []entryID {
	if b, ok := bytes.CutPrefix(req.Peers, []byte(termsMagic)); ok {
		return decodeIDs(b)
	}
	return nil
}

func encodeIDs(ids ...entryID) (b []byte) {
	for _, id := range ids {
		b = binary.BigEndian.AppendUint64(b, id.index)
		b = binary.BigEndian.AppendUint64(b, id.term)
	}
	return b
}

func decodeIDs(b []byte) (ids []entryID) {
	for ; len(b) >= 16; b = b[16:] {
		ids = append(ids, entryID{binary.BigEndian.Uint64(b), binary.BigEndian.Uint64(b[8:])})
	}
	return ids
}
