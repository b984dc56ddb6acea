package meta

import (
	"bytes"

	"github.com/opencontainers/go-digest"
)

// Payload returns a manifest of any repository, even a deleted one that was not collected yet. The caller must not pass
// it to a client (I7). Payload returns [ErrNotFound] for an unknown manifest, and [ErrManifestCorrupt] for wrong bytes.
func (db *DB) Payload(d digest.Digest) (payload []byte, err error) {
	packed, err := appendDigest(nil, d)
	if err != nil {
		return nil, err
	}
	err = db.view(func(tx *txn) error {
		i, known := findID(tx, kindManifest, packed)
		if !known {
			return ErrNotFound
		}
		stored := bucket(tx, bucketContents).Get(keyID(i))
		if !isDigestOf(packed, stored) {
			return ErrManifestCorrupt
		}
		payload = bytes.Clone(stored)
		return nil
	})
	db.countMapped(len(payload))
	return payload, err
}
