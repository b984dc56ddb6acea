package meta

import (
	"context"
	"crypto/sha256"
	"errors"
	"hash/maphash"
)

// intactByHashes reports whether a check of tx would find no problem. It reads the large buckets in the order of their
// keys, but cannot name the broken records (ADR 249).
func intactByHashes(ctx context.Context, tx *txn) (bool, error) {
	state, _ := getState(tx) // the checker meets the error too
	c := newChecker(ctx, tx, func(Problem, error) bool { return false })
	c.hashes = &pairHashes{
		seed: maphash.MakeSeed(), lookedUp: newBitmap(state.LastID), described: newBitmap(state.LastID),
	}

	err := c.run()
	if errors.Is(err, errStopped) {
		return false, nil
	}
	return err == nil && c.hashes.digests == 0 && c.hashes.sizes == 0, err
}

// pairHashes compare two buckets without a lookup for each record. Each record of one bucket adds a hash, and its
// partner in the other bucket subtracts the same hash. So a sum is 0 if the buckets agree. Otherwise it is 0 with a
// probability of 2^-64, and the next check has another seed.
//
// A method that returns false has added nothing, so the caller must look up the partner. A nil value adds nothing.
type pairHashes struct {
	seed    maphash.Seed
	digests uint64 // entries of bucketDigests, less the blobs and the contents
	sizes   uint64 // manifests, less their contents

	lookedUp  bitmap // contents with another algorithm than SHA-256, which the content does not show
	described bitmap // contents for which a manifest is in sizes
}

// hash returns the hash of a key in bucketDigests, with an id and a size.
func (p *pairHashes) hash(key []byte, i id, size int64) uint64 {
	return maphash.Comparable(p.seed, [3]uint64{maphash.Bytes(p.seed, key), uint64(i), uint64(size)})
}

func (p *pairHashes) addDigest(key []byte, i id) bool {
	if p == nil {
		return false
	}
	if key[0] == kindManifest && key[1] != codeSHA256 {
		p.lookedUp.set(i)
		return false
	}
	p.digests += p.hash(key, i, 0)
	return true
}

func (p *pairHashes) addBlob(key []byte, i id) bool {
	if p == nil {
		return false
	}
	p.digests -= p.hash(key, i, 0)
	return true
}

// addManifest adds only the first manifest of each content. It must follow all calls of addDigest.
func (p *pairHashes) addManifest(rec manifestRecord, i id) bool {
	if p == nil || p.lookedUp.has(i) || p.described.has(i) {
		return false
	}
	p.described.set(i)
	p.sizes += p.hash(keyDigest(kindManifest, rec.packed), i, rec.size)
	return true
}

// addContent must follow all calls of addManifest.
func (p *pairHashes) addContent(i id, payload []byte) {
	if p == nil || p.lookedUp.has(i) {
		return
	}
	sum := sha256.Sum256(payload)
	key := keyDigest(kindManifest, append([]byte{codeSHA256}, sum[:]...))

	p.digests -= p.hash(key, i, 0)
	if p.described.has(i) {
		p.sizes -= p.hash(key, i, int64(len(payload)))
	}
}
