package meta

import (
	"bytes"
	"encoding/binary"
	"errors"

	"github.com/cespare/xxhash/v2"
	"go.etcd.io/bbolt"
)

// totals has the checksum of each bucket, which is the sum of the hashes of its records.
type totals [bucketCount]uint64

func hashRecord(key, value []byte) uint64 {
	var length [4]byte
	binary.BigEndian.PutUint32(length[:], uint32(len(key)))
	var d xxhash.Digest
	d.Reset()
	_, _ = d.Write(length[:]) // never fails
	_, _ = d.Write(key)
	_, _ = d.Write(value)
	return d.Sum64()
}

// combined returns one checksum for all buckets. Empty buckets do not count, so a release may add some.
func (t *totals) combined() (sum uint64) {
	for name, total := range t {
		sum += total * uint64(2*name+1)
	}
	return sum
}

// A table is a bucket whose writes update its checksum. They subtract the old record as they read it. So a corrupt
// record leaves a mismatch even after it is overwritten. Records must not be deleted through a cursor.
type table struct {
	*bbolt.Bucket
	tx   *txn
	name bucketName
}

// Put sets the value of a key.
func (t table) Put(key, value []byte) error {
	change := hashRecord(key, value)
	if k, old := t.Cursor().Seek(key); bytes.Equal(k, key) { // Get takes a nil value for a missing key
		change -= hashRecord(key, old)
	}
	if err := t.Bucket.Put(key, value); err != nil {
		return err
	}
	t.tx.totals[t.name] += change
	return nil
}

// Delete removes a key, if it exists.
func (t table) Delete(key []byte) error {
	c := t.Cursor()
	k, old := c.Seek(key)
	if k == nil || !bytes.Equal(k, key) {
		return nil
	}
	t.tx.totals[t.name] -= hashRecord(key, old)
	return c.Delete()
}

// total computes the checksum from the records.
func (t table) total() (sum uint64) {
	for k, v := range under(t, nil) {
		sum += hashRecord(k, v)
	}
	return sum
}

// A seal has the checksums that a state of the database must have. FORMAT.md describes how it is stored.
type seal struct {
	totals totals
	// known is false if an older release wrote last. Until a scan adopts the records, totals has only the changes since
	// the start.
	known bool
	// adopted is set from the adoption until the references between the records were checked.
	adopted bool
}

const (
	sealKey     = "checksums"
	sealVersion = 1
	sealHead    = 1 + 1 + 8 + 8
	sealEntry   = 1 + 8
)

// store writes s for the log position that tx has.
func (s *seal) store(tx *bbolt.Tx) error {
	if !s.known {
		return nil
	}
	engine := tx.Bucket(engineBucket)
	m, err := decodeLogPosition(engine.Get(markKey))
	if err != nil {
		return errors.Join(ErrCorrupt, err)
	}
	b := append(make([]byte, 0, sealHead+len(s.totals)*sealEntry+4), sealVersion, 0)
	if s.adopted {
		b[1] = 1
	}
	b = binary.BigEndian.AppendUint64(b, m.index)
	b = binary.BigEndian.AppendUint64(b, xxhash.Sum64(m.position))
	for name, total := range &s.totals {
		if total != 0 {
			b = binary.BigEndian.AppendUint64(append(b, byte(name)), total)
		}
	}
	return engine.Put([]byte(sealKey), binary.BigEndian.AppendUint32(b, checksum(b)))
}

// decodeSeal decodes the seal of a database at m. b is nil if the database has none.
func decodeSeal(b []byte, m logPosition) (s seal, err error) {
	if b == nil {
		return s, nil
	}
	end := len(b) - 4
	if end < sealHead || checksum(b[:end]) != binary.BigEndian.Uint32(b[end:]) {
		return s, errors.New("the record of checksums is corrupt")
	}
	index := binary.BigEndian.Uint64(b[2:])
	samePosition := binary.BigEndian.Uint64(b[10:]) == xxhash.Sum64(m.position)
	if b[0] != sealVersion || index < m.index && !samePosition {
		return s, nil // another release wrote last
	}
	if index != m.index || !samePosition {
		return s, errors.New("the log position does not match its checksum")
	}
	s = seal{known: true, adopted: b[1] == 1}
	for rest := b[sealHead:end]; len(rest) >= sealEntry; rest = rest[sealEntry:] {
		if name := bucketName(rest[0]); name < bucketCount {
			s.totals[name] = binary.BigEndian.Uint64(rest[1:])
		}
	}
	return s, nil
}

// adopt accepts the totals that a scan found. before is what s had when the scan began.
func (s *seal) adopt(found, before totals) {
	for name := range s.totals {
		s.totals[name] += found[name] - before[name]
	}
	s.known, s.adopted = true, true
}
