package raft

import (
	"os"
	"path/filepath"
	"slices"

	hraft "github.com/hashicorp/raft"
)

// keyOwner is the key in the voteFile for Config.NodeID.
const keyOwner = "NodeID"

// Owner returns the NodeID to which the log in dir belongs, or "" if that is unknown. Old logs do not
// record it. The record has a checksum.
func Owner(dir string) string { return string(readVote(dir).get(keyOwner)) }

// readVote returns the values of the vote in dir, or none if it cannot be read. Start reports that error.
func readVote(dir string) *voteFile {
	f, err := os.Open(filepath.Join(dir, voteName))
	if err != nil {
		return &voteFile{}
	}
	defer f.Close()
	v := &voteFile{f: f}
	_ = v.load()
	return v
}

// saveOwner records the NodeID once, if the log is new or has it among its members.
func (n *Node) saveOwner() {
	member := slices.ContainsFunc(n.conf.Servers, func(s hraft.Server) bool { return string(s.ID) == n.cfg.NodeID })
	if n.vote.get(keyOwner) != nil || n.Damage() != nil || !member && n.vote.term() > 0 {
		return
	}
	if err := n.vote.set(keyOwner, []byte(n.cfg.NodeID)); err != nil { // the next start tries again
		n.cfg.Log.Warn("cannot save the ID of this node in its log", "err", err)
	}
}
