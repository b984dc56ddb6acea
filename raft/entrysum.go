package raft

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"

	hraft "github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
)

// sumVersion is the last byte of the checksum of an entry. It is not zero, so that a corrupt length of the data cannot
// make the checksum look absent.
const sumVersion = 1

// entrySum returns the CRC-32C of index, term, type and data, followed by sumVersion. It is stored in the field
// Extensions, which all versions keep and replicate.
func entrySum(e *hraft.Log) []byte {
	b := make([]byte, 0, 8+8+1)
	b = binary.BigEndian.AppendUint64(b, e.Index)
	b = binary.BigEndian.AppendUint64(b, e.Term)
	b = append(b, byte(e.Type))
	sum := crc32.Update(crc32.Checksum(b, castagnoli()), castagnoli(), e.Data)
	return append(binary.BigEndian.AppendUint32(b[:0], sum), sumVersion)
}

// addSums gives each entry a checksum, unless it has the one of its leader. It changes the entries in place, because
// raft replicates them from memory.
func addSums(entries []*hraft.Log) {
	for _, e := range entries {
		if !hasSum(e) {
			e.Extensions = entrySum(e)
		}
	}
}

// hasSum reports whether an entry has a checksum. Entries of old logs have none.
func hasSum(e *hraft.Log) bool { return len(e.Extensions) > 0 }

// checkSum returns ErrDamaged if an entry has a wrong checksum.
func checkSum(e *hraft.Log) error {
	if hasSum(e) && !bytes.Equal(e.Extensions, entrySum(e)) {
		return fmt.Errorf("%w: entry %d has a wrong checksum", ErrDamaged, e.Index)
	}
	return nil
}

// readChecked calls read, which decodes an entry into e, and verifies the checksum. The decoder of raft-wal panics on
// some corrupt entries.
func readChecked(e *hraft.Log, read func() error) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("%w: decode entry: %v", ErrDamaged, r)
		}
	}()
	if err := read(); err != nil {
		return err
	}
	return checkSum(e)
}

// decodeEntry decodes and verifies the payload of an entry frame.
func decodeEntry(payload []byte, e *hraft.Log) error {
	return readChecked(e, func() error { return new(wal.BinaryCodec).Decode(payload, e) })
}
