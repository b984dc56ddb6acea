package meta

import (
	"bytes"

	"github.com/opencontainers/go-digest"
)

// A PayloadSearch finds the manifests that contain a text. It remembers one bit for each manifest without the text,
// because a payload never changes. It belongs to one goroutine.
type PayloadSearch struct {
	db      *DB
	text    []byte
	without idSet
}

// NewPayloadSearch returns a search that has read nothing yet.
func (db *DB) NewPayloadSearch(text string) *PayloadSearch {
	return &PayloadSearch{db: db, text: []byte(text), without: idSet{}}
}

// Matches reports whether the manifest of a push contains the text. It does not verify the payload. A manifest that was
// collected contains nothing.
func (s *PayloadSearch) Matches(p LastPush) (matches bool, err error) {
	i := id(p.Image)
	if s.without.has(i) {
		return false, nil
	}

	var size int
	err = s.db.view(func(tx *txn) error {
		payload := bucket(tx, bucketContents).Get(keyID(i))
		size, matches = len(payload), bytes.Contains(payload, s.text)
		return nil
	})
	if err != nil {
		return false, err
	}
	s.db.countMapped(size)

	if !matches {
		s.without.add(i)
	}
	return matches, nil
}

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
