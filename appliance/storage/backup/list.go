package backup

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"
)

// listShards keeps the insertion into a sorted shard cheap: with a million blobs, a shard has 10 KB.
const listShards = 1 << 12

// A blobList has the sizes of blobs. A backup holds three lists of all blobs, so they are packed: a blob takes about 45
// bytes, a third of what it takes in a map. The zero value is empty.
type blobList struct {
	shards [listShards][]listEntry // the blobs with SHA-256; each shard is sorted
	others map[digest.Digest]int64
}

type listEntry struct {
	sum  [sha256.Size]byte
	size int64
}

// pack returns the entry of a blob, without the size. It returns false for other algorithms than SHA-256.
func pack(d digest.Digest) (e listEntry, packed bool) {
	text, ok := strings.CutPrefix(string(d), "sha256:")
	if !ok || len(text) != hex.EncodedLen(sha256.Size) {
		return e, false
	}

	_, err := hex.Decode(e.sum[:], []byte(text))
	return e, err == nil
}

func (e listEntry) digest() digest.Digest {
	return digest.Digest("sha256:" + hex.EncodeToString(e.sum[:]))
}

// find returns the place at which e is or belongs. For example, sha256:abcd… is in shard 0xabc.
func (l *blobList) find(e listEntry) (shard *[]listEntry, at int, found bool) {
	shard = &l.shards[int(e.sum[0])<<4|int(e.sum[1])>>4]
	at, found = slices.BinarySearchFunc(*shard, e, func(a, b listEntry) int { return bytes.Compare(a.sum[:], b.sum[:]) })
	return shard, at, found
}

func (l *blobList) get(d digest.Digest) (size int64, found bool) {
	e, packed := pack(d)
	if !packed {
		size, found = l.others[d]
		return size, found
	}

	shard, at, found := l.find(e)
	if !found {
		return 0, false
	}
	return (*shard)[at].size, true
}

func (l *blobList) set(d digest.Digest, size int64) {
	e, packed := pack(d)
	if !packed {
		if l.others == nil {
			l.others = map[digest.Digest]int64{}
		}
		l.others[d] = size
		return
	}

	shard, at, found := l.find(e)
	if !found {
		if n := len(*shard); n == cap(*shard) { // Insert would double the capacity
			*shard = append(make([]listEntry, 0, n+n/8+4), *shard...)
		}
		*shard = slices.Insert(*shard, at, e)
	}
	(*shard)[at].size = size
}

func (l *blobList) remove(d digest.Digest) {
	e, packed := pack(d)
	if !packed {
		delete(l.others, d)
		return
	}

	if shard, at, found := l.find(e); found {
		*shard = slices.Delete(*shard, at, at+1)
	}
}

// all yields the blobs in the order of their digests. The caller may remove the current blob.
func (l *blobList) all(yield func(digest.Digest, int64) bool) {
	for _, shard := range &l.shards {
		for _, e := range slices.Clone(shard) {
			if !yield(e.digest(), e.size) {
				return
			}
		}
	}

	for _, d := range slices.Sorted(maps.Keys(l.others)) {
		if !yield(d, l.others[d]) {
			return
		}
	}
}

// drain is like all, but frees the memory of the yielded blobs. The caller must not use l afterwards.
func (l *blobList) drain(yield func(digest.Digest, int64) bool) {
	for i, shard := range &l.shards {
		l.shards[i] = nil
		for _, e := range shard {
			if !yield(e.digest(), e.size) {
				return
			}
		}
	}
	l.all(yield) // the other algorithms
}

// add adds the blobs of more.
func (l *blobList) add(more *blobList) {
	for d, size := range more.all {
		l.set(d, size)
	}
}

// has reports whether l has the blob with this size.
func (l *blobList) has(d digest.Digest, size int64) bool {
	have, ok := l.get(d)
	return ok && have == size
}

// lacks returns how many blobs of want l does not have.
func (l *blobList) lacks(want *blobList) (missing int) {
	for d, size := range want.all {
		if !l.has(d, size) {
			missing++
		}
	}
	return missing
}
