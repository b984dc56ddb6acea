package meta_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"testing"
	"time"

	"skerry.dev/skerry/meta"
)

const sumsFile = "sums.tmp"

// inDir gives f a world over the database in dir, as the last one left it. At the end, it is checked and stopped.
func inDir(t *testing.T, dir string, f func(w *world)) {
	t.Helper()
	t.Run("", func(t *testing.T) {
		db, err := meta.OpenDB(meta.DBConfig{Dir: dir})
		if err != nil {
			t.Fatal(err)
		}
		w := &world{t: t, db: db}
		w.index, _ = db.Position()
		w.Store = meta.NewStore(db, w, meta.StoreConfig{Grace: grace})
		f(w)
		w.check()
		w.must(db.Close())
	})
}

// facts returns all sums.
func (w *world) facts() string {
	repos, _, err := w.RepositoriesBySize(meta.Usage{}, 99)
	w.must(err)
	spaces, _, err := w.Namespaces("", 99)
	w.must(err)
	disk, err := w.DiskUse()
	w.must(err)
	facts := fmt.Sprint(repos, spaces, disk)
	for _, r := range repos {
		w.must(w.EachTag(meta.RepoName(r.Name), "", meta.UseFacts{Bytes: true}, func(u meta.ImageUse) bool {
			facts += fmt.Sprint(u.Tag, u.Bytes)
			return true
		}))
	}
	return facts
}

// fillSums makes sums of all kinds.
func fillSums(w *world) {
	w.push(image("a/one", "one", []meta.Tag{"v1", "v2"}, "base", "x"))
	w.push(image("a/two", "two", nil, "base", "y"))
	w.push(image("b/one", "three", []meta.Tag{"v1"}, "base"))
	w.push(image("b/one", "four", []meta.Tag{"v1"}, "z", "x"))
	w.Pulled("a/one", "v1", image("a/one", "one", nil).Digest)
	w.must(w.WritePulls(w.t.Context()))
	w.must(w.DeleteTag(w.t.Context(), "b/one", "v1", "bob"))
	w.must(w.Import(w.t.Context(), foreign("c/cache", "cached", "v1", "far", "farther")))
}

func TestACleanStopSavesSums(t *testing.T) {
	dir, before := t.TempDir(), ""
	inDir(t, dir, func(w *world) {
		before = w.facts() // from now on sums are kept
		fillSums(w)
		before = w.facts()
	})
	inDir(t, dir, func(w *world) {
		if !w.db.HasSums() {
			t.Error("the saved sums are not used")
		}
		if after := w.facts(); after != before {
			t.Errorf("sums are %s, were %s", after, before)
		}
	})
	inDir(t, dir, func(w *world) { // nobody reads the sums before they change
		w.push(image("a/two", "five", []meta.Tag{"v5"}, "x", "new"))
		w.must(w.DeleteManifest(t.Context(), "a/one", image("a/one", "one", nil).Digest, "bob"))
	})
	inDir(t, dir, func(*world) {}) // nobody needs them at all
	inDir(t, dir, func(w *world) {
		if !w.db.HasSums() {
			t.Error("sums that were not used are not saved again")
		}
	})
}

// TestSumsAreSavedWhileNothingChanges copies the files of a running database, which is what a crash leaves.
func TestSumsAreSavedWhileNothingChanges(t *testing.T) {
	dir := t.TempDir()
	db, err := meta.OpenDB(meta.DBConfig{Dir: dir, CheckpointEvery: time.Millisecond})
	if err != nil {
		t.Fatal(err)
	}
	w := &world{t: t, db: db}
	w.Store = meta.NewStore(db, w, meta.StoreConfig{Grace: grace})
	w.facts()
	fillSums(w)
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() { ended <- db.Run(ctx) }()
	path := filepath.Join(dir, sumsFile)
	for range 10_000 {
		if _, err := os.Stat(path); err == nil {
			break
		}
		time.Sleep(time.Millisecond) //nolint:forbidigo // it looks at the disk
	}
	stop()
	w.must(<-ended)
	idle, busy := t.TempDir(), t.TempDir()
	w.must(os.CopyFS(idle, os.DirFS(dir)))
	before := w.facts()
	w.push(image("a/two", "five", nil, "x", "new"))
	w.must(db.Checkpoint(0, nil))
	w.must(os.CopyFS(busy, os.DirFS(dir)))
	after := w.facts()
	w.must(db.Close())
	for _, c := range []struct {
		name, dir, want string
		saved           bool
	}{{"idle", idle, before, true}, {"busy", busy, after, false}} {
		inDir(t, c.dir, func(w *world) {
			if w.db.HasSums() != c.saved {
				t.Errorf("%s: the saved sums are used: %v", c.name, !c.saved)
			}
			if have := w.facts(); have != c.want {
				t.Errorf("%s: sums are %s, want %s", c.name, have, c.want)
			}
		})
	}
}

// TestSavedSumsLimitTheFirstPush has a quota decided by sums that nobody has read yet.
func TestSavedSumsLimitTheFirstPush(t *testing.T) {
	dir := t.TempDir()
	inDir(t, dir, func(w *world) {
		w.facts()
		fillSums(w)
		w.must(w.SetQuotas(t.Context(), []meta.Quota{{Name: "q", Namespace: "a", Tags: 2}}, ""))
	})
	inDir(t, dir, func(w *world) {
		p := image("a/two", "five", []meta.Tag{"v5"})
		w.exceeds(w.PutManifest(t.Context(), p), meta.QuotaError{Quota: "q", Limits: "tags", Used: 2, Asked: 1, Allowed: 2})
	})
}

// TestOtherSavedSumsAreCountedAgain changes the file, or the database beside it, between a stop and a start.
func TestOtherSavedSumsAreCountedAgain(t *testing.T) {
	for name, c := range map[string]struct {
		change func(saved []byte) []byte
		used   bool // until they are read
	}{
		"an earlier state": {change: func([]byte) []byte { return nil }},
		"incomplete":       {change: func(b []byte) []byte { return b[:len(b)/2] }},
		"damaged":          {change: func(b []byte) []byte { b[40]++; return b }, used: true},
		"zeroed":           {change: func(b []byte) []byte { clear(b[:40]); return b }, used: true},
		"too long":         {change: func(b []byte) []byte { b[0]++; return b }, used: true},
		"damaged later":    {change: func(b []byte) []byte { b[len(b)-8240]++; return b }, used: true},
		"empty":            {change: func([]byte) []byte { return []byte{} }},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			path := filepath.Join(dir, sumsFile)
			inDir(t, dir, func(w *world) { w.facts(); fillSums(w) })
			earlier, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			inDir(t, dir, func(w *world) { w.push(image("a/two", "five", nil, "x", "new")) })
			saved, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			if saved = c.change(saved); saved == nil {
				saved = earlier
			}
			if err := os.WriteFile(path, saved, 0o600); err != nil {
				t.Fatal(err)
			}
			inDir(t, dir, func(w *world) {
				if w.db.HasSums() != c.used {
					t.Errorf("the saved sums are used: %v", !c.used)
				}
				w.push(image("d/new", "six", nil, "x", "newer"))
				have := w.facts()
				w.db.DropSums()
				if want := w.facts(); !reflect.DeepEqual(have, want) {
					t.Errorf("sums are %s, want %s", have, want)
				}
			})
		})
	}
}

// TestAnInstalledStateHasNoSavedSums installs a snapshot before anybody has read the saved sums.
func TestAnInstalledStateHasNoSavedSums(t *testing.T) {
	dir, from := t.TempDir(), newWorld(t)
	from.push(image("other", "other", nil, "x"))
	path, _ := shipped(t, from.db, t.TempDir())
	inDir(t, dir, func(w *world) { w.facts(); fillSums(w) })
	inDir(t, dir, func(w *world) {
		w.must(w.db.Install(path))
		if have, want := w.facts(), from.facts(); have != want {
			t.Errorf("sums are %s, want %s", have, want)
		}
	})
}
