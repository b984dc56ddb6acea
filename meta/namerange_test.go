package meta_test

import (
	"slices"
	"strings"
	"testing"

	"skerry.dev/skerry/meta"
)

func TestRepositoriesInRangesAreListedOnceAndInOrder(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	const all = "a a-b/x a/x a/x/y a/y a0/x b/x"
	for repo := range strings.FieldsSeq(all) {
		w.push(manifest(meta.RepoName(repo), "image", nil))
	}
	for patterns, want := range map[string]string{
		"": "", "c*": "", "a/* a": "a a/x a/x/y a/y", "a/x * a/*": all, "b/? a/x a/x a/x*": "a/x a/x/y b/x",
	} {
		var ranges []meta.NameRange
		for pattern := range strings.FieldsSeq(patterns) {
			ranges = append(ranges, meta.GlobRange(pattern))
		}
		for _, n := range []int{1, 2, 100} {
			var got []string
			for last, more := "", true; more && len(got) < 100; {
				names, rest, err := w.RepositoriesIn(ranges, last, n)
				w.must(err)
				for _, name := range names {
					last = string(name)
					got = append(got, last)
				}
				more = rest
			}
			if !slices.Equal(got, strings.Fields(want)) {
				t.Errorf("%q in pages of %d: %v, want %s", patterns, n, got, want)
			}
		}
	}
}
