package match

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	mathrand "math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/bbolt"

	"skerry.dev/skerry/test/rounds"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// randomDatabase adds, replaces and deletes records in many transactions. So the file has free pages with old records,
// children behind their parents, inline buckets, and records of several pages.
func randomDatabase(t *testing.T, random *mathrand.Rand, transactions, records int) *bbolt.DB {
	database, err := bbolt.Open(filepath.Join(t.TempDir(), "db"), 0o600, &bbolt.Options{NoSync: true, NoGrowSync: true})
	must(t, err)
	t.Cleanup(func() { _ = database.Close() })
	change := func(tx *bbolt.Tx) (err error) {
		b := tx.Cursor().Bucket()
		for depth := range 1 + random.IntN(3) {
			if b, err = b.CreateBucketIfNotExists(fmt.Append(nil, "b", random.IntN(3+5*depth))); err != nil {
				return err
			}
		}
		key, size := fmt.Append(nil, random.IntN(records)), []int{1, 20, 20, 300, 300, 900, 9000}[random.IntN(7)]
		if random.IntN(5) == 0 {
			return b.Delete(key)
		}
		return b.Put(key, bytes.Repeat([]byte{byte('a' + random.IntN(26))}, size))
	}
	for range transactions {
		must(t, database.Update(func(tx *bbolt.Tx) (err error) {
			for range records {
				err = cmp.Or(err, change(tx))
			}
			return err
		}))
	}
	return database
}

// countRecords is the model: bbolt's own walk.
func countRecords(b *bbolt.Bucket, top string, counts map[string]int) error {
	return b.ForEach(func(key, value []byte) error {
		if value == nil {
			return countRecords(b.Bucket(key), cmp.Or(top, string(key)), counts)
		}
		counts[top+" "+string(key)+" "+string(value)]++
		return nil
	})
}

func TestASweepFindsTheRecordsOfBboltWithFewReads(t *testing.T) {
	for seed := range uint64(rounds.Of(2, 50)) {
		database := randomDatabase(t, mathrand.New(mathrand.NewPCG(seed, 0)), 10, 500)
		got, want, reads, pages := map[string]int{}, map[string]int{}, 0, 0
		must(t, database.View(func(tx *bbolt.Tx) error {
			pages = int(tx.Size()) / os.Getpagesize()
			return countRecords(tx.Cursor().Bucket(), "", want)
		}))
		must(t, sweepRecords(database, func() { reads++ }, func(bucket string) recordCheck {
			return func(key string, value []byte) bool {
				got[bucket+" "+key+" "+string(value)]++
				return true
			}
		}))
		if !maps.Equal(got, want) || reads == 0 || reads > pages/25 {
			t.Fatalf("seed %d: %d records, want %d; %d reads for %d pages", seed, len(got), len(want), reads, pages)
		}
	}
}

func TestASweepSurvivesCorruptPages(t *testing.T) {
	random := mathrand.New(mathrand.NewPCG(1, 0))
	database := randomDatabase(t, random, 2, 100)
	whole, err := os.ReadFile(database.Path())
	must(t, err)
	var root uint64
	must(t, database.View(func(tx *bbolt.Tx) error {
		root, whole = uint64(tx.Cursor().Bucket().Root()), whole[:tx.Size()]
		return nil
	}))
	size, failures := os.Getpagesize(), ""
	for range rounds.Of(1000, 100_000) {
		at := random.IntN(len(whole)/size)*size + random.IntN(48)
		before := whole[at]
		whole[at] = byte(random.IntN(1 << random.IntN(9)))
		s := pageScanner{
			file: bytes.NewReader(whole), pageSize: size, roles: make([]pageRole, len(whole)/size), progress: func() {},
			checkFor: func(string) recordCheck { return func(string, []byte) bool { return true } },
		}
		if err := s.run(root); err != nil && len(failures) < 1<<16 {
			failures += err.Error()
		}
		whole[at] = before
	}
	for _, want := range []string{errPage.Error(), "the reference to page"} {
		if !strings.Contains(failures, want) {
			t.Errorf("no sweep has failed with %q", want)
		}
	}
}
