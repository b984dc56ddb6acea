package raft

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
)

const (
	agreedName  = "agreed" // in Config.Dir
	agreedMagic = "skagree1"
	agreedSize  = len(agreedMagic) + 8 + 8 + crc32.Size
)

// A commitFile stores the index up to which the log is known to be committed. Raft itself does not store the commit
// index, but learns it again from a leader. Without the file, a node that starts while there is no leader would begin
// at its last checkpoint. It would then not show entries that it has shown before (I8).
//
// Everything up to the stored index may be applied. The file is written when raft passes an entry to the state
// machine, so a majority has the entry. No leader will ever replace it, nor an entry before it. This node has the
// entry too: it syncs an entry before it acknowledges it, and only then can the entry be passed on. So a log that
// ends before it is corrupt, even if its last append looks interrupted.
//
// The file itself is not synced. A kill leaves the last write. A power loss leaves the last write, an older one, or a
// damaged file. With an older one, some entries are shown only after the other nodes confirm them. A damaged file is
// ignored.
//
// The file has a magic, the index and the term of the entry, and a checksum, all big endian. The checksum includes the
// node's id. The file is ignored if it belongs to another node or is torn. The same holds if the log has the entry
// with another term.
type commitFile struct {
	path string
	node string
	log  *slog.Logger

	f     *os.File // nil until the first call of note
	index uint64   // last stored index
	mute  bool     // the last write failed, and the failure was logged
}

func newCommitFile(cfg Config) *commitFile {
	return &commitFile{path: filepath.Join(cfg.Dir, agreedName), node: cfg.NodeID, log: cfg.Log}
}

// note stores that everything up to this entry is committed. A failed write does not stop the node, because the effect
// is only that of a power loss.
func (a *commitFile) note(index, term uint64) {
	if index <= a.index {
		return
	}
	err := a.write(index, term)
	if err == nil {
		a.index, a.mute = index, false
	} else if !a.mute {
		a.mute = true
		a.log.Warn("cannot save commit index; after a restart without a leader, the newest entries are missing", "err", err)
	}
}

func (a *commitFile) write(index, term uint64) (err error) {
	if a.f == nil {
		if a.f, err = os.OpenFile(a.path, os.O_CREATE|os.O_WRONLY, 0o600); err != nil {
			return err
		}
	}
	_, err = a.f.WriteAt(a.encode(index, term), 0)
	return err
}

// read returns the stored entry, or zeros if there is no valid file.
func (a *commitFile) read() entryID {
	b, err := os.ReadFile(a.path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		a.log.Warn("cannot read commit index", "err", err)
	}
	if len(b) != agreedSize {
		return entryID{}
	}
	id := decodeIDs(b[len(agreedMagic):])[0]
	if string(b) != string(a.encode(id.index, id.term)) {
		return entryID{}
	}
	return id
}

func (a *commitFile) encode(index, term uint64) []byte {
	b := append(make([]byte, 0, agreedSize), agreedMagic...)
	b = binary.BigEndian.AppendUint64(b, index)
	b = binary.BigEndian.AppendUint64(b, term)
	sum := crc32.Update(crc32.Checksum(b, castagnoli()), castagnoli(), []byte(a.node))
	return binary.BigEndian.AppendUint32(b, sum)
}

func (a *commitFile) close() error {
	if a.f == nil {
		return nil
	}
	return a.f.Close()
}

// committedIndex returns the stored commit index if the log, which ends with last, has the same entry. It returns 0 if
// there is none, or if the state machine has applied everything up to it.
func (n *Node) committedIndex(at position, last uint64) (uint64, error) {
	agreed := n.commits.read()
	if agreed.index <= at.index {
		return 0, nil
	}
	if agreed.index > last { // the node has halted, and replays what is left
		return last, nil
	}
	have, err := n.logs.entryID(agreed.index)
	if err != nil {
		return 0, err
	}
	if have != agreed {
		n.cfg.Log.Warn("saved commit index does not match the log",
			"index", agreed.index, "term", agreed.term, "have", have.term)
		return 0, nil
	}
	return agreed.index, nil
}

// keyLogEnd is the key in the voteFile for the last entry at the time of Close.
const keyLogEnd = "LogEnd"

// saveLogEnd protects the last entries of a closed log. A sole voter includes them in its checkpoint if they are no
// commands. Any other node may have acknowledged them without learning that they are committed, so it stores the last.
func (n *Node) saveLogEnd() error {
	if n.decidesAlone() {
		if n.Halted() != nil || n.fsm.applied.index.Load() < n.logs.command.Load() {
			return nil
		}
		return n.checkpointAt(n.raft.CommitIndex())
	}
	newest := n.logs.newest.Load()
	if newest == nil {
		return nil
	}
	e := (*newest)[len(*newest)-1]
	if e.Index != n.logs.reach || e.Index <= n.fsm.applied.index.Load() {
		return nil
	}
	return n.vote.set(keyLogEnd, encodeIDs(entryID{e.Index, e.Term}))
}

// forgetLogEnd must be called before raft deletes the end of the log. A snapshot can end before the entry of
// saveLogEnd, which the next start would then take for lost.
func (n *Node) forgetLogEnd() {
	if len(n.vote.get(keyLogEnd)) == 0 {
		return
	}
	if err := n.vote.set(keyLogEnd, nil); err != nil {
		n.cfg.Log.Warn("cannot clear the saved last entry", "err", err)
	}
}

// knownEnd returns an index that log or checkpoint must reach. The entry of saveLogEnd counts only during its own
// term, because a later leader may replace it.
func (n *Node) knownEnd() uint64 {
	end := n.commits.read().index
	if saved := decodeIDs(n.vote.get(keyLogEnd)); len(saved) == 1 && saved[0].term == n.vote.term() {
		return max(end, saved[0].index)
	}
	return end
}
