package backup

import (
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/test/rounds"
)

func TestASetComparesDigestAndSize(t *testing.T) {
	t.Parallel()
	s := newBlobSet()
	for i := 0; i < 20_000; i += 2 {
		s.add(numbered(i), int64(i))
	}
	for i := range 20_000 {
		if d := numbered(i); s.has(d, int64(i)) != (i%2 == 0) || s.has(d, int64(i+1)) || s.has(d, anySize) {
			t.Fatalf("the set is wrong about blob %d", i)
		}
	}
}

// A collidingWorld is a site whose sets have only a few different hashes.
type collidingWorld struct {
	*site
	random *rand.Rand
	lists  map[int][]string // the blobs of each snapshot
}

func (w *collidingWorld) newSet() *blobSet {
	hashes, shift := 1+w.random.Uint64N(6), w.random.IntN(64)
	return &blobSet{hash: func(d digest.Digest, _ int64) uint64 { return uint64(d.Encoded()[shift]) % hashes }}
}

func (w *collidingWorld) blob() string { return string(rune('a' + w.random.IntN(6))) }

// has reports whether a blob has a file without a mark.
func (w *collidingWorld) has(blob string) bool {
	_, missing := os.Stat(w.file(blob))
	_, unmarked := os.Stat(filepath.Join(w.path, damagedPath(digest.FromString(blob))))
	return missing == nil && unmarked != nil
}

// stored returns the blobs that each existing snapshot has, and the newest snapshot that has all its blobs.
func (w *collidingWorld) stored() (blobs map[int][]string, whole int) {
	blobs = map[int][]string{}
	for number, list := range w.lists {
		if _, err := os.Stat(filepath.Join(w.path, snapshotPath(number))); err != nil {
			continue
		}
		blobs[number] = slices.DeleteFunc(slices.Clone(list), func(b string) bool { return !w.has(b) })
		if len(blobs[number]) == len(list) {
			whole = max(whole, number)
		}
	}
	return blobs, whole
}

func (w *collidingWorld) backUp() (made bool) {
	blobs := slices.Compact(slices.Sorted(slices.Values([]string{w.blob(), w.blob(), w.blob()})))
	w.bad, w.garbled = w.blob(), ""
	if w.random.IntN(4) == 0 {
		w.garbled = w.blob()
	}

	before, wasWhole := w.stored()
	added, err := w.try(1+w.random.IntN(3), blobs...)
	if err == nil {
		w.lists[added.Point] = blobs
	} else if !errors.Is(err, errTransit) {
		w.t.Fatal(err)
	}

	after, whole := w.stored()
	if whole < wasWhole {
		w.t.Fatalf("the last whole snapshot %d is gone", wasWhole)
	}
	for number, has := range after {
		want := before[number]
		if err == nil && number == added.Point {
			want = slices.DeleteFunc(slices.Clone(blobs), func(b string) bool { return b == w.bad })
		}
		if slices.ContainsFunc(want, func(b string) bool { return !slices.Contains(has, b) }) {
			w.t.Fatalf("snapshot %d has %v, want at least %v", number, has, want)
		}
	}
	return err == nil
}

// corruptAndCheck marks a corrupt blob. A further check must report it, and keep the mark.
func (w *collidingWorld) corruptAndCheck() {
	blob := w.blob()
	if !w.has(blob) || len(w.lists) == 0 {
		return
	}
	ok(w.t, os.WriteFile(w.file(blob), []byte(strings.ToUpper(blob)), 0o600))
	d := must(OpenDir(w.path))
	defer d.Close()
	ok(w.t, d.markDamaged(digest.FromString(blob)))

	d.newSet = w.newSet
	for _, v := range must(d.Check(w.t.Context(), 0, quiet())) {
		if slices.Contains(w.lists[v.Point], blob) && !slices.Contains(v.Damaged, digest.FromString(blob)) {
			w.t.Fatalf("the check of snapshot %d has passed over the marked blob %s", v.Point, blob)
		}
	}
	if w.has(blob) {
		w.t.Fatalf("the corrupt blob %s has lost its mark", blob)
	}
}

func TestCollisionsOfHashesLoseNoBlob(t *testing.T) {
	t.Parallel()
	made := 0
	for seed := range rounds.Of(12, 200) {
		w := &collidingWorld{newSite(t), rand.New(rand.NewPCG(uint64(seed), 0)), map[int][]string{}}
		w.sets = w.newSet
		for range 25 {
			switch step := w.random.IntN(10); {
			case step == 0:
				w.corruptAndCheck()
			case step < 3:
				_ = os.Remove(w.file(w.blob())) // may be missing
			default:
				if w.backUp() {
					made++
				}
			}
		}
	}
	if made < 50 {
		t.Errorf("only %d backups have succeeded", made)
	}
}

func TestACollisionDoesNotRemoveTheLastWholeSnapshot(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.add(3, "a")
	s.add(3, "b")
	ok(t, os.Remove(s.file("b")))

	s.sets = func() *blobSet { // mistakes b for a
		set := newBlobSet()
		hash := set.hash
		set.hash = func(d digest.Digest, size int64) uint64 {
			if d == digest.FromString("b") {
				d = digest.FromString("a")
			}
			return hash(d, size)
		}
		return set
	}
	s.bad = "c"
	s.add(1, "c")
	s.want("a", 1, 2, 3)
}

func TestACheckRemovesTheMarkOfAnIntactBlob(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.add(1, "a")
	d := must(OpenDir(s.path))
	defer d.Close()
	ok(t, d.markDamaged(digest.FromString("a")))

	must(d.Check(t.Context(), 0, quiet()))
	if marked := must(d.marks()); len(marked) > 0 {
		t.Errorf("still marked: %v", marked)
	}
}
