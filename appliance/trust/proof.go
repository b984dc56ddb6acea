package trust

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"slices"
	"strconv"
	"strings"
)

const (
	cosignersMax = 100 // signatures of a checkpoint that are read
	keyHintBytes = 4   // come before the signature of a checkpoint
)

// A proof shows that an entry is in a log. It is the path from the entry to the root of the log's Merkle tree, and a
// checkpoint in which the log has signed that root. Rekor v2 returns a proof, and no promise.
type proof struct {
	Index      uint64   `json:"logIndex,string"`
	Hashes     [][]byte `json:"hashes"`
	Checkpoint struct {
		Text string `json:"envelope"`
	} `json:"checkpoint"`
}

// verifyInclusion returns an error unless one of the logs has the entry with this body.
func (p *proof) verifyInclusion(body []byte, logs []key) error {
	size, root, err := readCheckpoint(p.Checkpoint.Text, logs)
	if err != nil {
		return err
	}
	if got := p.root(body, size); got == nil || !bytes.Equal(got, root) {
		return errors.New("the inclusion proof does not show that the entry is in the log")
	}
	return nil
}

// root returns the root of a tree with size entries to which the path leads, or nil if the path does not fit the size.
// See RFC 9162, 2.1.3.2.
func (p *proof) root(body []byte, size uint64) []byte {
	if p.Index >= size {
		return nil
	}
	at, last := p.Index, size-1
	sum := sha256.Sum256(slices.Concat([]byte{0}, body))
	for _, other := range p.Hashes {
		if last == 0 || len(other) != sha256.Size {
			return nil
		}
		for at == last && at%2 == 0 { // the last node of a level has no sibling, and moves up unchanged
			at, last = at/2, last/2
		}
		if at%2 == 1 {
			sum = sha256.Sum256(slices.Concat([]byte{1}, other, sum[:]))
		} else {
			sum = sha256.Sum256(slices.Concat([]byte{1}, sum[:], other))
		}
		at, last = at/2, last/2
	}
	if last != 0 {
		return nil
	}
	return sum[:]
}

// readCheckpoint returns the size and the root of the tree in a checkpoint (c2sp.org/tlog-checkpoint) that one of the
// logs has signed. It ignores the signatures of witnesses.
func readCheckpoint(text string, logs []key) (size uint64, root []byte, err error) {
	note, signatures, _ := strings.Cut(text, "\n\n")
	lines := strings.SplitN(note, "\n", 4)
	if len(lines) < 3 {
		return 0, nil, errors.New("the checkpoint of the log entry is incomplete")
	}
	if size, err = strconv.ParseUint(lines[1], 10, 64); err == nil {
		root, err = base64.StdEncoding.DecodeString(lines[2])
	}
	if err != nil {
		return 0, nil, errors.New("the checkpoint of the log entry has no valid size and root")
	}
	origin, _, _ := strings.Cut(lines[0], " ") // Rekor v1 appends the number of its tree
	for _, line := range strings.SplitN(signatures, "\n", cosignersMax) {
		encoded, ofLog := strings.CutPrefix(line, "— "+origin+" ")
		value, err := base64.StdEncoding.DecodeString(encoded)
		made := func(k key) bool { return k.verifies([]byte(note+"\n"), value[keyHintBytes:]) }
		if ofLog && err == nil && len(value) > keyHintBytes && slices.ContainsFunc(logs, made) {
			return size, root, nil
		}
	}
	return 0, nil, reasonf("the checkpoint of the log %.100q is not signed with a key that is accepted; "+
		"if you trust this log, add its key to rekorPublicKeyDatas", origin)
}
