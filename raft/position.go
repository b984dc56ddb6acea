package raft

import (
	"encoding/binary"
	"fmt"
	"slices"

	hraft "github.com/hashicorp/raft"
)

// positionVersion is the first byte of an encoded position.
const positionVersion = 1

// A position is the last applied entry of a state machine. It also has what raft needs to continue without the entries
// before.
//
// It is encoded as the version byte 1, then index, term and the index of the configuration as unsigned varints, and
// then the configuration in the encoding of hashicorp/raft.
type position struct {
	index, term uint64
	confIndex   uint64
	conf        hraft.Configuration
}

func (p position) encode() []byte { return p.encodeWith(hraft.EncodeConfiguration(p.conf)) }

// A positionEncoder encodes the configuration only when it has changed.
type positionEncoder struct {
	servers []hraft.Server
	conf    []byte
}

func (e *positionEncoder) encode(p position) []byte {
	if e.conf == nil || !slices.Equal(e.servers, p.conf.Servers) {
		e.servers = slices.Clone(p.conf.Servers)
		e.conf = hraft.EncodeConfiguration(p.conf)
	}
	return p.encodeWith(e.conf)
}

func (p position) encodeWith(conf []byte) []byte {
	b := make([]byte, 1, 1+3*binary.MaxVarintLen64+len(conf))
	b[0] = positionVersion
	b = binary.AppendUvarint(b, p.index)
	b = binary.AppendUvarint(b, p.term)
	b = binary.AppendUvarint(b, p.confIndex)
	return append(b, conf...)
}

func decodePosition(b []byte) (p position, err error) {
	if len(b) == 0 || b[0] != positionVersion {
		return position{}, fmt.Errorf("%w: the position has an unknown version; run a newer Skerry", ErrMismatch)
	}
	b = b[1:]
	for _, field := range []*uint64{&p.index, &p.term, &p.confIndex} {
		v, n := binary.Uvarint(b)
		if n <= 0 {
			return position{}, fmt.Errorf("%w: the position is truncated", ErrMismatch)
		}
		*field, b = v, b[n:]
	}
	// DecodeConfiguration panics on invalid input.
	defer func() {
		if r := recover(); r != nil {
			p = position{}
			err = fmt.Errorf("%w: decode configuration: %v", ErrMismatch, r)
		}
	}()
	p.conf = hraft.DecodeConfiguration(b)
	return p, nil
}

// storedPosition is decodePosition for a state machine, which has none before its first entry.
func storedPosition(b []byte) (position, error) {
	if b == nil {
		return position{}, nil
	}
	return decodePosition(b)
}

// durablePosition returns the position of the last checkpoint.
func (n *Node) durablePosition() (position, error) {
	_, b := n.sm.Durable()
	return storedPosition(b)
}

// snapshotMeta returns the position in the form that hashicorp/raft uses.
func (p position) snapshotMeta(id string, size int64) *hraft.SnapshotMeta {
	return &hraft.SnapshotMeta{
		Version:            hraft.SnapshotVersionMax,
		ID:                 id,
		Index:              p.index,
		Term:               p.term,
		Configuration:      p.conf,
		ConfigurationIndex: p.confIndex,
		Size:               size,
	}
}

// soleVoter reports whether id is the only voter in this configuration.
func soleVoter(c hraft.Configuration, id string) bool {
	voters, mine := 0, false
	for _, s := range c.Servers {
		if s.Suffrage == hraft.Voter {
			voters++
			mine = mine || s.ID == hraft.ServerID(id)
		}
	}
	return voters == 1 && mine
}
