package layer

import (
	"iter"
	"slices"
	"strings"
)

// A Mask says which files of lower layers are hidden by one or more layers.
//
// It is a sorted list with 8 bytes for each path: the FNV-1a hash, whose lowest bit is replaced by the flag subtree.
// Masks are stored, so this form must not change.
type Mask []uint64

// subtree marks a path that hides everything below it. A path without this flag is a directory.
const subtree = 1

// Hides reports whether an entry of a lower layer is hidden. The entry must not be a directory.
func (m Mask) Hides(name string) bool {
	present, covered := m.find(name)
	return present || covered
}

// find reports whether the mask has a path, or else whether it covers the path: it hides everything at and below it.
func (m Mask) find(name string) (present, covered bool) {
	for _, hash := range pathHashes(name) {
		if _, found := slices.BinarySearch(m, hash|subtree); found {
			return false, true
		}
		if _, found := slices.BinarySearch(m, hash); !found {
			return false, false
		}
	}
	return true, false
}

// pathHashes yields the length and the hash of the root directory, of each further parent, and of the path itself.
func pathHashes(name string) iter.Seq2[int, uint64] {
	const offsetBasis, prime = 14695981039346656037, 1099511628211
	return func(yield func(int, uint64) bool) {
		hash := uint64(offsetBasis)
		for i := range len(name) {
			if (i == 0 || name[i] == '/') && !yield(i, hash&^subtree) {
				return
			}
			hash = (hash ^ uint64(name[i])) * prime
		}
		yield(len(name), hash&^subtree)
	}
}

// pathHash returns the last hash of [pathHashes].
func pathHash(name string) (last uint64) {
	for _, hash := range pathHashes(name) {
		last = hash
	}
	return last
}

// A MaskBuilder collects entries in any order. The zero value is ready for use.
type MaskBuilder struct {
	hashes   []uint64
	previous string // the last path with a slash at its end; neighbours share most of their parents
}

// Add records an entry. It returns the number of bytes by which the mask grows at most.
func (b *MaskBuilder) Add(kind Kind, name string) int {
	before := len(b.hashes)
	for length, hash := range pathHashes(name) {
		switch {
		case length == len(name) && kind != Dir:
			hash |= subtree
		case length == len(name), before == 0:
		case length == 0, strings.HasPrefix(b.previous, name[:length+1]):
			continue
		}
		b.hashes = append(b.hashes, hash)
	}
	b.previous = name + "/"
	return 8 * (len(b.hashes) - before)
}

// Mask returns the mask of all entries so far. Later entries do not change the result.
func (b *MaskBuilder) Mask() Mask {
	slices.Sort(b.hashes)
	b.hashes = slices.Compact(b.hashes)
	return slices.Clone(b.hashes)
}
