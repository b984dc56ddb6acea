package raft

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"sync"

	hraft "github.com/hashicorp/raft"

	"skerry.dev/skerry/blobstore/durable"
	"skerry.dev/skerry/test/crash/point"
)

const (
	voteName  = "vote" // in Config.Dir
	voteSlot  = 4096   // bytes; a disk writes this much at once
	voteMagic = "skerryvote1\n"
)

// errVoteTooLarge is returned if the values exceed a slot. A slot has room for some 4,000 bytes, and raft needs 300.
var errVoteTooLarge = errors.New("vote file: values exceed one slot")

// A voteFile stores the values that raft must never forget: the term, and the vote of this node in it. It implements
// hraft.StableStore.
//
// The file has two slots of 4 KiB, which are written alternately and in place. So a change costs one sync, and needs
// no new space on a full disk, where raft would panic. A slot has the magic, a sequence number, the values, and a
// checksum of all that. The valid slot with the higher number counts. A crash during a write leaves the other slot
// intact. After the sync, the slot is copied over the other one, so that corruption cannot revive an older vote.
type voteFile struct {
	f *os.File // replaced with mu locked
	// failed, if not nil, is called with the error of each failed write, and with nil after the next success. If it
	// returns false, the write is not repeated. It is set before raft runs.
	failed func(error) bool

	mu     sync.Mutex // guards the fields below; held during the sync, so that writes follow one another
	seq    uint64
	values map[string][]byte
}

var _ hraft.StableStore = (*voteFile)(nil)

// openVote opens the vote file in dir. If there is none, it creates one durably.
func openVote(dir string) (*voteFile, error) {
	path := filepath.Join(dir, voteName)
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if errors.Is(err, os.ErrNotExist) {
		if err := createVote(path); err != nil {
			return nil, fmt.Errorf("create %s: %w", path, err)
		}
		f, err = os.OpenFile(path, os.O_RDWR, 0)
	}
	if err != nil {
		return nil, fmt.Errorf("open vote: %w", err)
	}
	v := &voteFile{f: f, values: map[string][]byte{}}
	if err := v.load(); err != nil {
		_ = f.Close()
		return nil, err
	}
	_ = v.repair() // best effort, because a full disk must not prevent a start; verifyLoop repeats it
	return v, nil
}

// createVote writes a file with two empty valid slots. A crash leaves no vote file, or a valid one.
func createVote(path string) error {
	b, err := encodeVote(0, nil)
	if err != nil {
		return err
	}
	return durable.WriteFile(path, append(b, b...), 0o600)
}

func (v *voteFile) load() error {
	failure := ErrVoteLost
	found := false
	for i := range uint64(2) {
		b, err := v.readSlot(i)
		if isUnreadable(err) {
			failure = fmt.Errorf("%w: %w", ErrVoteLost, err)
		} else if err != nil && !errors.Is(err, io.EOF) {
			return fmt.Errorf("read vote: %w", err)
		}
		if seq, values, ok := decodeVote(b); ok && (!found || seq > v.seq) {
			v.seq = seq
			v.values = values
			found = true
		}
	}
	if !found {
		return failure
	}
	return nil
}

// slotOffset returns the offset of the slot that is written first for a sequence number.
func slotOffset(seq uint64) int64 { return int64(seq%2) * voteSlot }

func (v *voteFile) readSlot(seq uint64) ([]byte, error) {
	b := make([]byte, voteSlot)
	_, err := v.f.ReadAt(b, slotOffset(seq))
	return b, err
}

// repair rewrites each slot that does not have the current values.
func (v *voteFile) repair() error {
	v.mu.Lock()
	defer v.mu.Unlock()
	want, err := encodeVote(v.seq, v.values)
	if err != nil {
		return err
	}
	if err := v.recreateLocked(); err != nil {
		return fmt.Errorf("recreate vote: %w", err)
	}
	dropCache(v.f)
	for _, seq := range []uint64{v.seq, v.seq + 1} {
		if have, err := v.readSlot(seq); err == nil && bytes.Equal(have, want) {
			continue
		}
		if err := datasync(v.f); err != nil { // the other slot must survive a crash during the write
			return fmt.Errorf("sync vote: %w", err)
		}
		if err := v.writeSlot(seq, want); err != nil {
			return err
		}
	}
	return nil
}

// recreateLocked continues with an empty file if the open one has lost its name. A complete file is not renamed into
// place: if it then failed to open, later votes would miss it, and the next start would trust an old vote.
func (v *voteFile) recreateLocked() error {
	path := v.f.Name()
	if _, err := os.Stat(path); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_ = v.f.Close() // its content is lost anyway
	v.f = f
	return durable.SyncDir(filepath.Dir(path))
}

// writeSlot writes a slot durably.
func (v *voteFile) writeSlot(seq uint64, b []byte) error {
	if _, err := v.f.WriteAt(b, slotOffset(seq)); err != nil {
		return fmt.Errorf("write vote: %w", err)
	}
	point.At("raft.vote-written")
	if err := datasync(v.f); err != nil {
		return fmt.Errorf("sync vote: %w", err)
	}
	return nil
}

// keep stores a value for raft, which panics on an error. So keep repeats the write until it succeeds. If the node is
// closed meanwhile, keep ends the calling goroutine. That goroutine belongs to raft, which ends it at shutdown anyway.
func (v *voteFile) keep(key string, value []byte) error {
	err := v.set(key, value)
	if err == nil || v.failed == nil {
		return err
	}
	for ; err != nil; err = v.set(key, value) {
		if !v.failed(err) {
			runtime.Goexit()
		}
	}
	v.failed(nil)
	return nil
}

// set stores one value. The value is durable when set returns nil.
func (v *voteFile) set(key string, value []byte) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	next := maps.Clone(v.values)
	next[key] = slices.Clone(value)
	b, err := encodeVote(v.seq+1, next)
	if err != nil {
		return err
	}
	// Overwrite the copy first, because a crash during the write must leave the synced slot intact.
	if err := v.writeSlot(v.seq+1, b); err != nil {
		return err
	}
	v.seq, v.values = v.seq+1, next
	_, _ = v.f.WriteAt(b, slotOffset(v.seq+1)) // the value is durable already, and repair repeats the copy
	return nil
}

func (v *voteFile) get(key string) []byte {
	v.mu.Lock()
	defer v.mu.Unlock()
	return slices.Clone(v.values[key])
}

// Set implements hraft.StableStore.
func (v *voteFile) Set(key, value []byte) error { return v.keep(string(key), value) }

// Get implements hraft.StableStore. It returns an empty value for an unknown key.
func (v *voteFile) Get(key []byte) ([]byte, error) { return v.get(string(key)), nil }

// SetUint64 implements hraft.StableStore.
func (v *voteFile) SetUint64(key []byte, value uint64) error {
	return v.keep(string(key), binary.BigEndian.AppendUint64(nil, value))
}

// GetUint64 implements hraft.StableStore. It returns 0 for an unknown key.
func (v *voteFile) GetUint64(key []byte) (uint64, error) {
	b := v.get(string(key))
	if len(b) == 0 {
		return 0, nil
	}
	if len(b) != 8 {
		return 0, fmt.Errorf("%w: the value %s in the vote file is not a number", ErrDamaged, key)
	}
	return binary.BigEndian.Uint64(b), nil
}

// term returns the highest term in which this node took part.
func (v *voteFile) term() uint64 {
	t, err := v.GetUint64(keyTerm())
	if err != nil {
		return 0
	}
	return t
}

// keyTerm returns the key that hashicorp/raft uses for the current term.
func keyTerm() []byte { return []byte("CurrentTerm") }

func (v *voteFile) close() error {
	if v.f == nil {
		return nil
	}
	return v.f.Close()
}

// encodeVote encodes one slot.
func encodeVote(seq uint64, values map[string][]byte) ([]byte, error) {
	b := append(make([]byte, 0, voteSlot), voteMagic...)
	b = binary.BigEndian.AppendUint64(b, seq)
	b = binary.AppendUvarint(b, uint64(len(values)))
	for _, k := range slices.Sorted(maps.Keys(values)) {
		b = binary.AppendUvarint(b, uint64(len(k)))
		b = append(b, k...)
		b = binary.AppendUvarint(b, uint64(len(values[k])))
		b = append(b, values[k]...)
	}
	if len(b) > voteSlot-crc32.Size {
		return nil, errVoteTooLarge
	}
	b = b[:voteSlot]
	sum := crc32.Checksum(b[:voteSlot-crc32.Size], crc32.MakeTable(crc32.Castagnoli))
	binary.BigEndian.PutUint32(b[voteSlot-crc32.Size:], sum)
	return b, nil
}

// decodeVote decodes one slot. ok is false if the slot was never written or is torn.
func decodeVote(b []byte) (seq uint64, values map[string][]byte, ok bool) {
	body := b[:voteSlot-crc32.Size]
	sum := binary.BigEndian.Uint32(b[voteSlot-crc32.Size:])
	if string(b[:len(voteMagic)]) != voteMagic ||
		crc32.Checksum(body, crc32.MakeTable(crc32.Castagnoli)) != sum {
		return 0, nil, false
	}
	body = body[len(voteMagic):]
	seq = binary.BigEndian.Uint64(body)
	body = body[8:]
	take := func() []byte { // data with a valid checksum is well-formed
		n, w := binary.Uvarint(body)
		field := body[w : w+int(n)]
		body = body[w+int(n):]
		return field
	}
	n, w := binary.Uvarint(body)
	body = body[w:]
	values = make(map[string][]byte, n)
	for range n {
		k := string(take())
		values[k] = slices.Clone(take())
	}
	return seq, values, true
}
