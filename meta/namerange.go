package meta

import (
	"slices"
	"strings"
)

// A NameRange has the names from First to Last, in bytewise order. It includes both.
type NameRange struct{ First, Last string }

// GlobRange returns a range that has all names that a pattern of [MatchGlob] matches.
func GlobRange(pattern string) NameRange {
	wildcard := strings.IndexAny(pattern, "*?")
	if wildcard < 0 {
		return NameRange{pattern, pattern}
	}
	return NameRange{pattern[:wildcard], pattern[:wildcard] + "\xff"} // names are ASCII
}

// RepositoriesIn is [DB.Repositories] for the names in some ranges, which may overlap and have any order. The cost does
// not depend on other repositories.
func (db *DB) RepositoriesIn(ranges []NameRange, last string, n int) (names []RepoName, more bool, err error) {
	ranges = slices.Clone(ranges)
	slices.SortFunc(ranges, func(a, b NameRange) int { return strings.Compare(a.First, b.First) })
	err = db.view(func(tx *txn) error {
		names, more = firstKeys[RepoName](inRanges(bucket(tx, bucketListed), ranges, last), n)
		return nil
	})
	return names, more, err
}

// inRanges iterates over the keys in ranges that follow last. The ranges must be sorted by their first names.
func inRanges(b checksummedBucket, ranges []NameRange, last string) func(yield func(k, v []byte) bool) {
	return func(yield func(k, v []byte) bool) {
		c := b.Cursor()
		for _, r := range ranges {
			for k, v := c.Seek([]byte(max(r.First, last))); k != nil && string(k) <= r.Last; k, v = c.Next() {
				if string(k) != last && !yield(k, v) {
					return
				}
			}
			last = max(last, r.Last)
		}
	}
}
