package meta

import "testing"

func TestForgottenChangesAreUnknown(t *testing.T) {
	var r recentChanges
	expect := func(when string, after, upTo uint64, want int, wantKnown bool) {
		t.Helper()
		if keys, known := r.between(after, upTo); len(keys) != want || known != wantKnown {
			t.Errorf("%s: %d changes, known %t; want %d, %t", when, len(keys), known, want, wantKnown)
		}
	}
	change := func(index uint64) {
		r.add(&sumChanges{content: []contentChange{{contentKey{repo: repoID(index)}, index}}}, index)
	}
	r.reset(5)
	for _, index := range []uint64{6, 7, 8, 6, 7, 8} { // a full disk makes the log repeat entries
		change(index)
	}
	expect("before the start", 4, 8, 0, false)
	expect("in an older transaction", 5, 7, 2, true)
	const last = 3 * recentChangesMax
	for index := uint64(9); index <= last; index++ {
		change(index)
	}
	expect("after many changes", 8, last, 0, false)
	expect("the newest changes", last-recentChangesMax, last, recentChangesMax, true)
	r.add(&sumChanges{renamed: true}, last+1)
	expect("after a rename", last, last+1, 0, false)
}
