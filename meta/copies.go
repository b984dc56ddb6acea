package meta

import (
	"errors"
	"fmt"
	"time"

	"github.com/opencontainers/go-digest"
)

// BlobCopies describes the copies of a blob. Removed nodes are left out of Holders. With shared storage, all nodes are
// holders.
type BlobCopies struct {
	ID      uint64 // rises with each new blob and is never reused
	Digest  digest.Digest
	Size    int64
	Holders []NodeID // ascending
	Created time.Time
	Lease   time.Time // if unreferenced, the blob is kept at least until then
	// Elsewhere is set if no node has the blob, but another registry does.
	Elsewhere bool
}

// copiesOf returns the copies of a blob without the removed nodes.
func copiesOf(tx *txn, m *holderFilter, i id, rec blobRecord) (BlobCopies, error) {
	holders, err := m.holders(tx, rec.holders)
	return BlobCopies{
		ID: uint64(i), Digest: unpackDigest(rec.packed), Size: rec.size, Holders: holders,
		Created: time.UnixMilli(rec.created), Lease: time.UnixMilli(rec.lease),
		Elsewhere: len(holders) == 0 && hasOrigin(tx, i),
	}, err
}

// Copies returns the copies of the given blobs, in the same order. It skips unknown blobs.
func (db *DB) Copies(ds ...digest.Digest) (copies []BlobCopies, err error) {
	packed, err := packDigests(ds)
	if err != nil {
		return nil, err
	}
	err = db.view(func(tx *txn) error {
		var m holderFilter
		for _, d := range packed {
			i, known := findID(tx, kindBlob, d)
			if !known {
				continue
			}
			rec, err := getBlob(tx, i)
			if err != nil {
				return err
			}
			c, err := copiesOf(tx, &m, i, rec)
			if err != nil {
				return err
			}
			copies = append(copies, c)
		}
		return nil
	})
	return copies, err
}

// CopiesAfter returns the copies of up to n blobs with ids above after, sorted by id. The caller can read all blobs
// page by page. An empty page is the end.
func (db *DB) CopiesAfter(after uint64, n int) (copies []BlobCopies, err error) {
	err = db.view(func(tx *txn) error {
		var m holderFilter
		for k, v := range following(bucket(tx, bucketBlobs), nil, keyID(id(after))) {
			if len(copies) >= n {
				return nil
			}
			i, ok := parseID(k)
			rec, err := unpackBlob(v)
			if err != nil || !ok {
				return fmt.Errorf("blob %x: %w", k, errors.Join(ErrCorrupt, err))
			}
			c, err := copiesOf(tx, &m, i, rec)
			if err != nil {
				return err
			}
			copies = append(copies, c)
		}
		return nil
	})
	return copies, err
}

// HeldBy reports whether node n should have the bytes of d. The blob must be known, the node must not be removed, and
// it must be a holder. With shared storage, every node is a holder.
func (db *DB) HeldBy(n NodeID, d digest.Digest) (held bool, err error) {
	packed, err := appendDigest(nil, d)
	if err != nil {
		return false, err
	}
	err = db.view(func(tx *txn) error {
		i, known := findID(tx, kindBlob, packed)
		if !known {
			return nil
		}
		rec, err := getBlob(tx, i)
		if err != nil {
			return err
		}
		var m holderFilter
		held, err = m.alive(tx, n)
		held = held && m.holds(n, rec.holders)
		return err
	})
	return held, err
}
