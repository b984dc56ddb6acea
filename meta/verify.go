package meta

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/opencontainers/go-digest"
)

// ErrManifestCorrupt is returned if a stored manifest does not match its digest. It wraps [ErrCorrupt].
var ErrManifestCorrupt = fmt.Errorf("manifest does not match its digest: %w", ErrCorrupt)

const (
	// corruptMax limits the number of corrupt manifests in memory.
	corruptMax = 100
	// verifyPage is the number of manifests that [DB.VerifyManifests] reads in one transaction.
	verifyPage = 1000
)

// A verifier compares manifests with their digests, and remembers the corrupt ones (I14). Commands must not use it,
// because their results must be the same on all nodes (I10). It is safe for concurrent use.
type verifier struct {
	// verified has a part of the digest and a CRC of recently verified manifests. The CRC detects later corruption for a
	// hundredth of the CPU time of the digest.
	verified [8192]atomic.Uint64

	mu      sync.Mutex
	corrupt map[manifestKey]string // "repository@digest"; guarded by mu
}

// A manifestKey identifies a manifest in a repository, even if the digest in its record is corrupt.
type manifestKey struct {
	repo repoID
	id   id
}

// payload returns the verified payload of the manifest with this record, or [ErrManifestCorrupt]. The payload is valid
// only within the transaction.
func (v *verifier) payload(tx *txn, key manifestKey, record []byte) ([]byte, error) {
	var buf [8]byte
	payload := bucket(tx, bucketContents).Get(appendID(buf[:0], key.id))
	rec, _, err := unpackManifestHead(record)
	if err == nil && int64(len(payload)) == rec.size && v.matches(rec.packed, payload) {
		return payload, nil
	}
	repo, _ := getRepo(tx, key.repo) // the name only helps the operator
	name := repo.Name
	if err == nil {
		name += "@" + unpackDigest(rec.packed).String()
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.corrupt == nil {
		v.corrupt = map[manifestKey]string{}
	}
	if len(v.corrupt) < corruptMax {
		v.corrupt[key] = name
	}
	return nil, fmt.Errorf("%s: %w; push the image again, or delete it", name, ErrManifestCorrupt)
}

// matches reports whether packed, which must be valid, is the digest of payload.
func (v *verifier) matches(packed, payload []byte) bool {
	table := crc32.MakeTable(crc32.Castagnoli)
	prefix := binary.BigEndian.Uint64(packed[1:])
	sum := prefix<<32 | uint64(crc32.Update(crc32.Checksum(packed, table), table, payload))
	slot := &v.verified[prefix>>32%uint64(len(v.verified))]
	if sum != 0 && slot.Load() == sum {
		return true
	}
	if !isDigestOf(packed, payload) {
		return false
	}
	slot.Store(sum)
	return true
}

// scan verifies up to n manifests whose keys follow after. It returns the key to continue with, which is nil at the
// end, and the error of the first corrupt manifest.
func (v *verifier) scan(tx *txn, after []byte, n int) (last []byte, corrupt error) {
	manifests := bucket(tx, bucketManifests)
	if manifests.Bucket == nil { // the engine also works without the buckets of a registry
		return nil, nil
	}
	for k, record := range following(manifests, nil, after) {
		r, i, _ := parseRepoID(k) // an invalid key has no payload
		if _, err := v.payload(tx, manifestKey{r, i}, record); err != nil && corrupt == nil {
			corrupt = err
		}
		n--
		if n == 0 {
			return bytes.Clone(k), corrupt
		}
	}
	return nil, corrupt
}

// VerifyManifests compares the manifests of all repositories with their digests, and returns [DB.CorruptManifests].
func (db *DB) VerifyManifests(ctx context.Context) ([]string, error) {
	defer db.returnPages()
	for after := []byte{}; after != nil; {
		err := db.view(func(tx *txn) error {
			last, _ := db.verifier.scan(tx, after, verifyPage) // the verifier remembers the corrupt manifests
			if last != nil && bytes.Compare(last, after) <= 0 {
				return fmt.Errorf("key %x is out of order: %w", last, ErrCorrupt)
			}
			after = last
			return ctx.Err()
		})
		if err != nil {
			return nil, fmt.Errorf("verify manifests: %w", err)
		}
	}
	return db.CorruptManifests(), nil
}

// CorruptManifests returns up to 100 sorted names, as "repository@digest", of manifests that were found corrupt since
// the start, and were not repaired or deleted. If there are none, it reads only memory.
func (db *DB) CorruptManifests() (all []string) {
	v := &db.verifier
	v.mu.Lock()
	found := maps.Clone(v.corrupt)
	v.mu.Unlock()
	for key, name := range found {
		err := db.view(func(tx *txn) (err error) {
			if record := getManifest(tx, key.repo, key.id); record != nil {
				_, err = v.payload(tx, key, record)
			}
			return err
		})
		if err != nil {
			all = append(all, name)
			continue
		}
		v.mu.Lock()
		delete(v.corrupt, key)
		v.mu.Unlock()
	}
	slices.Sort(all)
	return all
}

// repairContent replaces the stored payload i if it is corrupt. payload must be verified. On an intact database it
// changes nothing, so the result of the command is the same on all nodes.
func (c *commandTx) repairContent(i id, payload []byte) error {
	contents := bucket(c.tx, bucketContents)
	stored := contents.Get(keyID(i))
	if stored == nil || bytes.Equal(stored, payload) {
		return nil
	}
	for _, algorithm := range []digest.Algorithm{digest.SHA256, digest.SHA384, digest.SHA512} {
		packed, err := appendDigest(nil, algorithm.FromBytes(stored))
		if err != nil {
			return err
		}
		if owner, found := findID(c.tx, kindManifest, packed); found && owner == i {
			return nil // the id is corrupt, and the stored payload belongs to another manifest
		}
	}
	return contents.Put(keyID(i), payload)
}
