package meta

import "github.com/opencontainers/go-digest"

const (
	// largeManifest is the size from which the reads of a manifest count for mappedMax.
	largeManifest = 32 << 10
	// peekBytes is about how much of the database the system maps for a search in one manifest.
	peekBytes = 512 << 10
	// mappedMax is after how many bytes of large manifests the mapped pages are returned.
	mappedMax = 16 << 20
)

// PeekManifest calls read with the stored payload of a manifest, without copying or verifying it. So read must verify
// the bytes that it uses (I14). It must not block, change the payload or retain it, and it may be called twice.
func (db *DB) PeekManifest(repo RepoName, d digest.Digest, read func(payload []byte) error) error {
	packed, err := appendDigest(nil, d)
	if err != nil {
		return err
	}
	var size int
	err = db.viewPull(func(tx *txn) error {
		r, err := findRepo(tx, repo)
		if err != nil {
			return err
		}
		i, _, found := findManifest(tx, r, packed)
		if !found {
			return ErrNotFound
		}
		payload := bucket(tx, bucketContents).Get(keyID(i))
		size = len(payload)
		return read(payload)
	})
	db.countMapped(min(size, peekBytes))
	return err
}

// countMapped records that n bytes of a manifest were read. Directories have hundreds of megabytes of manifests, which
// must not all count as memory of this process. The caller must not have a transaction.
func (db *DB) countMapped(n int) {
	if n < largeManifest || db.mapped.Add(int64(n)) < mappedMax {
		return
	}
	db.returnPages()
}

// returnPages is [dbHandle.returnPages] for a caller without a transaction.
func (db *DB) returnPages() {
	db.mapped.Store(0)
	h, err := db.hold()
	if err != nil {
		return // the database is closed
	}
	defer h.release()
	if r, err := h.readers.take(h.bolt); err == nil {
		h.returnPages()
		h.readers.put(r)
	}
}
