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

// A checksummedBucket is a bucket whose writes update its checksum. They subtract the old record as they read it. So a
// corrupt record leaves a mismatch even after it is overwritten. Records must not be deleted through a cursor.
type checksummedBucket struct {
	*bbolt.Bucket
	tx   *txn
	name bucketName
}

// Put sets the value of a key.
func (b checksummedBucket) Put(key, value []byte) error {
	change := hashRecord(key, value)
	if k, old := b.Cursor().Seek(key); bytes.Equal(k, key) { // Get takes a nil value for a missing key
		change -= hashRecord(key, old)
	}
	if err := b.Bucket.Put(key, value); err != nil {
		return err
	}
	b.tx.totals[b.name] += change
	return nil
}

// Delete removes a key, if it exists.
func (b checksummedBucket) Delete(key []byte) error {
	c := b.Cursor()
	k, old := c.Seek(key)
	if k == nil || !bytes.Equal(k, key) {
		return nil
	}
	b.tx.totals[b.name] -= hashRecord(key, old)
	return c.Delete()
}

// total computes the checksum from the records.
func (b checksummedBucket) total() (sum uint64) {
	for k, v := range under(b, nil) {
		sum += hashRecord(k, v)
	}
	return sum
}

// expectedTotals has the checksums that a state of the database must have. FORMAT.md describes how it is stored.
type expectedTotals struct {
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

// store writes t for the log position that tx has.
func (t *expectedTotals) store(tx *bbolt.Tx) error {
	if !t.known {
		return nil
	}
	engine := tx.Bucket(engineBucket)
	m, err := decodeLogPosition(engine.Get(markKey))
	if err != nil {
		return errors.Join(ErrCorrupt, err)
	}
	b := append(make([]byte, 0, sealHead+len(t.totals)*sealEntry+4), sealVersion, 0)
	if t.adopted {
		b[1] = 1
	}
	b = binary.BigEndian.AppendUint64(b, m.index)
	b = binary.BigEndian.AppendUint64(b, xxhash.Sum64(m.position))
	for name, total := range &t.totals {
		if total != 0 {
			b = binary.BigEndian.AppendUint64(append(b, byte(name)), total)
		}
	}
	return engine.Put([]byte(sealKey), binary.BigEndian.AppendUint32(b, checksum(b)))
}

// decodeSeal decodes the expected totals of a database at m. b is nil if the database has none.
func decodeSeal(b []byte, m logPosition) (s expectedTotals, err error) {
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
	s = expectedTotals{known: true, adopted: b[1] == 1}
	for rest := b[sealHead:end]; len(rest) >= sealEntry; rest = rest[sealEntry:] {
		if name := bucketName(rest[0]); name < bucketCount {
			s.totals[name] = binary.BigEndian.Uint64(rest[1:])
		}
	}
	return s, nil
}

// adopt accepts the totals that a scan found. before is what t had when the scan began.
func (t *expectedTotals) adopt(found, before totals) {
	for name := range t.totals {
		t.totals[name] += found[name] - before[name]
	}
	t.known, t.adopted = true, true
}
