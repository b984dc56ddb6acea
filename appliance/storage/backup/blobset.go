package backup

import (
	"hash/maphash"
	"slices"

	"github.com/opencontainers/go-digest"
)

// anySize is the size in a set that compares only digests.
const anySize = -1

// A blobSet has a 64-bit hash of the digest and the size of each blob, in about 9 bytes. It never forgets a member. But
// among two million blobs, it mistakes one in 10¹³ others for a member. Each set has a random seed, so no client can
// cause a mistake, and two sets do not share one. No use may lose a blob by a mistake:
//
//	The set has the blobs that      A false member
//	the registry need not send      fails the backup, because the directory lacks the blob
//	the directory has               fails the backup, because the registry names other damaged blobs
//	a kept snapshot needs           stays as garbage until the next backup
//	a check has found intact        is not read by this check; a blob with a mark is always read
type blobSet struct {
	// hash is a field for tests, which force collisions.
	hash   func(d digest.Digest, size int64) uint64
	shards [1 << 12][]uint64 // each is sorted
}

func newBlobSet() *blobSet {
	type blob struct {
		digest digest.Digest
		size   int64
	}
	seed := maphash.MakeSeed()
	return &blobSet{hash: func(d digest.Digest, size int64) uint64 { return maphash.Comparable(seed, blob{d, size}) }}
}

func (s *blobSet) shard(hash uint64) *[]uint64 { return &s.shards[hash%uint64(len(s.shards))] }

func (s *blobSet) has(d digest.Digest, size int64) bool {
	hash := s.hash(d, size)
	_, found := slices.BinarySearch(*s.shard(hash), hash)
	return found
}

func (s *blobSet) add(d digest.Digest, size int64) {
	hash := s.hash(d, size)
	shard := s.shard(hash)
	at, found := slices.BinarySearch(*shard, hash)
	if found {
		return
	}

	if n := len(*shard); n == cap(*shard) { // Insert would double the capacity
		*shard = append(make([]uint64, 0, n+n/8+4), *shard...)
	}
	*shard = slices.Insert(*shard, at, hash)
}

// addDigest is a [visitor] that adds a blob with anySize.
func (s *blobSet) addDigest(d digest.Digest, _ int64) error {
	s.add(d, anySize)
	return nil
}

// release empties the set, and frees its memory.
func (s *blobSet) release() { clear(s.shards[:]) }
