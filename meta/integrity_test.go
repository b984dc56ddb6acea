package meta_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/rounds"
)

const firstFile = "db-00000001.db"

// openFragile opens a world whose database may be corrupt at the end of the test.
func openFragile(t *testing.T, dir string, s meta.Seam) (*world, error) {
	db, err := meta.OpenSeam(meta.DBConfig{Dir: dir, CheckpointEvery: time.Minute}, s)
	if err != nil {
		return nil, err
	}
	t.Cleanup(func() { _ = db.Close() })
	db.HoldRequests()
	w := &world{t: t, db: db, clock: time.UnixMilli(1_800_000_000_000)}
	w.index, _ = db.Position()
	w.Store = meta.NewStore(db, w, meta.StoreConfig{Grace: grace, Now: w.now})
	return w, nil
}

func fragile(t *testing.T, dir string, s meta.Seam) *world {
	t.Helper()
	w, err := openFragile(t, dir, s)
	if err != nil {
		t.Fatal(err)
	}
	return w
}

// stop closes the database at a new log position.
func (w *world) stop() {
	w.t.Helper()
	w.must(errors.Join(w.Checkpoint(w.index, positionKV(w.index)), w.Close()))
}

// run runs the database until the end of the test.
func (w *world) run() {
	done := make(chan error)
	go func() { done <- w.db.Run(w.t.Context()) }()
	w.t.Cleanup(func() { w.must(<-done) })
}

// swap exchanges the values of the first two records of a bucket, so that both remain valid.
func (w *world) swap(bucket string, write func(bucket string, key, value []byte) error) {
	keys, values, err := w.Records(bucket)
	w.must(err)
	w.must(errors.Join(write(bucket, keys[0], values[1]), write(bucket, keys[1], values[0])))
}

func (w *world) pushFour() {
	for _, repo := range []meta.RepoName{"a", "b"} {
		w.push(image(repo, string(repo)+"1", []meta.Tag{"v1"}, "x"))
		w.push(image(repo, string(repo)+"2", []meta.Tag{"v2"}, "y"))
	}
}

// pushMany fills branch, overflow and free pages.
func (w *world) pushMany(from, to int) {
	for i := from; i < to; i++ {
		name := fmt.Sprint(i, strings.Repeat("x", i%20/19*6000))
		w.push(image(meta.RepoName(fmt.Sprint("r", i%3)), name, []meta.Tag{meta.Tag(fmt.Sprint("v", i%50))}, fmt.Sprint(i)))
		w.must(w.Checkpoint(w.index, positionKV(w.index)))
	}
}

// randomFault returns a flipped bit, a zeroed sector or a page of an older file, and its offset.
func randomFault(rng *rand.Rand, file, older []byte) (at int, b []byte) {
	at = (2 + rng.IntN(len(file)/page-2)) * page
	switch rng.IntN(6) {
	case 0:
		return at + rng.IntN(8)*512, make([]byte, 512)
	case 1:
		return at, older[at : at+page]
	case 2:
		at += rng.IntN(48) // the header and the first elements
	default:
		at += rng.IntN(len(bytes.TrimRight(file[at:at+page-1], "\x00")) + 1)
	}
	return at, []byte{file[at] ^ 1<<rng.IntN(8)}
}

// A fault that is not detected must have no effect, not even on later writes.
func TestEachFaultIsDetectedOrHarmless(t *testing.T) {
	dir := ramDir(t)
	path, currentPath := filepath.Join(dir, firstFile), filepath.Join(dir, "CURRENT")
	w := fragile(t, dir, meta.Seam{})
	w.pushMany(0, 70)
	older := read(t, path)
	w.pushMany(70, 80)
	w.stop()
	file, current := read(t, path)[:pageIn(t, dir, freelistAt+8)], read(t, currentPath)
	goOn := func(w *world) digest.Digest {
		w.pushMany(80, 82)
		sum, _, err := w.Digest(t.Context())
		w.must(errors.Join(err, w.Verify(t.Context()), w.Close()))
		return sum
	}
	want := goOn(fragile(t, dir, meta.Seam{}))
	faults := rounds.Of(90, 600)
	detected := 0
	for seed := range uint64(faults) {
		write(t, path, file)
		write(t, currentPath, current)
		at, b := randomFault(rand.New(rand.NewPCG(seed, 0)), file, older)
		running := seed%3 == 0
		if !running {
			scribble(t, dir, int64(at), b)
		}
		w, err := openFragile(t, dir, meta.Seam{Large: seed%3 == 1})
		if running {
			scribble(t, dir, int64(at), b)
		}
		if err == nil {
			if err = w.Verify(t.Context()); err != nil {
				w.wants(w.Close(), meta.ErrDamaged)
			}
		}
		if errors.Is(err, meta.ErrDamaged) {
			detected++
		} else if err != nil || goOn(w) != want {
			t.Fatalf("seed %d: %d wrong bytes at %d were not detected: %v", seed, len(b), at, err)
		}
	}
	if detected < faults/4 {
		t.Errorf("only %d of %d faults have hit data", detected, faults)
	}
}

func TestFaultsOutsideOfRecordsAreDetected(t *testing.T) {
	for name, harm := range map[string]func(dir string, file []byte){
		"a page in use is free": func(dir string, file []byte) {
			list, root := pageIn(t, dir, freelistAt), pageIn(t, dir, rootAt)
			file[list+10], file[list+11] = 1, 0
			copy(file[list+16:], file[root:root+8])
		},
		"the position": func(_ string, file []byte) {
			copy(file, bytes.ReplaceAll(file, []byte("term 1"), []byte("term 3")))
		},
		"the key of the checksums": func(_ string, file []byte) {
			copy(file, bytes.ReplaceAll(file, []byte("checksums"), []byte("checksumr")))
		},
		"the version of the checksums": func(_ string, file []byte) {
			copy(file, bytes.ReplaceAll(file, []byte("checksums\x01"), []byte("checksums\x03")))
		},
	} {
		dir := ramDir(t)
		w := fragile(t, dir, meta.Seam{})
		w.pushFour()
		w.stop()
		file := read(t, filepath.Join(dir, firstFile))
		harm(dir, file)
		scribble(t, dir, 0, file)
		if _, err := openFragile(t, dir, meta.Seam{}); !errors.Is(err, meta.ErrDamaged) {
			t.Errorf("%s: got %v, want ErrDamaged", name, err)
		}
	}
}

func TestALostMetaPageLosesNoTransactionSilently(t *testing.T) {
	dir := ramDir(t)
	db := fragile(t, dir, kvSeam()).db
	applyKV(t, db, 3)
	file, newest := read(t, filepath.Join(dir, firstFile)), int64(0)
	if pageOf(file[page:], 64) > pageOf(file, 64) {
		newest = page
	}
	scribble(t, dir, newest, make([]byte, page))
	_, err := db.Apply([]uint64{4}, [][]byte{seedKV(4)}, nil)
	for _, err := range []error{err, db.Verify(t.Context())} {
		if !errors.Is(err, meta.ErrDamaged) {
			t.Errorf("got %v, want ErrDamaged", err)
		}
	}
}

func TestCorruptionOutlastsItsRecordAndClosesTheDatabase(t *testing.T) {
	w := fragile(t, ramDir(t), meta.Seam{})
	w.pushFour()
	w.swap("t", w.Corrupt)
	w.swap("t", w.Write) // the records are right again, but a command may have used them
	var copied bytes.Buffer
	w.wants(w.writeSnapshot(&copied), meta.ErrDamaged)
	var found []meta.Problem
	for p, err := range w.Check(t.Context()) {
		w.must(err)
		found = append(found, p)
	}
	if len(found) != 1 || found[0].Invariant != "I14" || copied.Len() > 0 {
		t.Fatalf("problems %v, %d bytes copied", found, copied.Len())
	}
	<-w.Corrupted()
	_, err := w.TagManifest("b", "v1")
	w.wants(err, meta.ErrDamaged)
	w.wants(w.PutSecret(t.Context(), "s", []byte("x")), meta.ErrDamaged)
}

func TestInstallRefusesAFlippedBit(t *testing.T) {
	from, to := newWorld(t), newWorld(t)
	from.pushFour()
	path, _ := shipped(t, from.db, t.TempDir())
	write(t, path, bytes.ReplaceAll(read(t, path), []byte("alice"), []byte("alicd")))
	to.wants(to.Install(path), meta.ErrDamaged)
}

func TestUntrustedMetadataDeletesNothing(t *testing.T) {
	collect := func(w *world) error { _, err := w.Collect(t.Context(), meta.Collect{}); return err }
	prune := func(w *world) error { _, err := w.Prune(t.Context(), meta.Prune{}); return err }
	for kind, c := range map[string]struct {
		candidate func(*world)
		run       func(*world) error
	}{
		"condemn":        {func(w *world) { w.blob("a", "garbage") }, collect},
		"expire":         {func(w *world) { w.must(w.DeleteTag(t.Context(), "b", "v1", "")) }, collect},
		"pruneManifests": {func(w *world) { w.push(manifest("b", "loose", nil)) }, prune},
	} {
		for _, state := range []string{"intact", "corrupt", "different"} {
			w := fragile(t, ramDir(t), meta.Seam{})
			w.pushFour()
			c.candidate(w)
			w.pass(2 * grace)
			switch state {
			case "corrupt":
				w.swap("t", w.Corrupt)
			case "different":
				w.SuspendDeletion(errors.New(state))
			}
			deleted := false
			w.before = func(command []byte) { deleted = deleted || meta.Kind(command) == kind }
			if err := c.run(w); deleted != (state == "intact") || deleted == errors.Is(err, meta.ErrSuspended) {
				t.Errorf("%s, %s: deleted %v, error %v", kind, state, deleted, err)
			}
		}
	}
}

// A corrupt page in the cache may be read again from the disk between the mark and the scan.
func TestCollectionNeedsASecondDecision(t *testing.T) {
	var onScan func()
	w := newWorldWith(t, meta.Seam{Read: func(f io.ReaderAt, b []byte, at int64) (int, error) {
		if onScan != nil {
			onScan()
			onScan = nil
		}
		return f.ReadAt(b, at)
	}})
	w.push(image("a", "one", nil, "x"))
	w.pass(2 * grace)
	keys, values, err := w.Records("m")
	w.must(errors.Join(err, w.Write("m", keys[0], nil)))
	onScan = func() { w.must(w.Write("m", keys[0], values[0])) }
	if r, err := w.Collect(t.Context(), meta.Collect{}); err != nil || r.Blobs != 0 {
		t.Errorf("collected %d blobs, %v", r.Blobs, err)
	}
}

func TestUpgradeAndDowngradeRaiseNoAlarm(t *testing.T) {
	for _, large := range []bool{false, true} {
		dir, reference := ramDir(t), newWorld(t)
		for round, never := range []bool{true, false} {
			w := fragile(t, dir, meta.Seam{})
			w.must(w.AsOlderRelease(never))
			w.pushMany(round*3, round*3+3)
			w.stop()

			resume := make(chan struct{})
			w = fragile(t, dir, meta.Seam{Large: large, BeforeFirstScan: func() { <-resume }})
			w.must(w.PutSecret(t.Context(), "during the scan", []byte{byte(round)}))
			close(resume)
			w.must(w.ApproveDeletion(t.Context()))

			reference.pushMany(round*3, round*3+3)
			reference.must(reference.PutSecret(t.Context(), "during the scan", []byte{byte(round)}))
			got, known := w.TotalAt(w.index)
			if want, _ := reference.TotalAt(w.index); !known || got != want {
				t.Errorf("large %v, round %d: total %x, want %x", large, round, got, want)
			}
			w.stop()
		}
	}
}

func TestAdoptedCorruptionSuspendsDeletionUntilItIsGone(t *testing.T) {
	dir := ramDir(t)
	w := fragile(t, dir, meta.Seam{})
	w.must(w.AsOlderRelease(true))
	w.pushFour()
	w.swap("t", w.Corrupt)
	w.flipBit("mc", manifest("b", "b1", nil).Payload) // endangers no blob
	for range 2 {
		w.stop()
		w = fragile(t, dir, meta.Seam{})
		w.blob("a", "a write stores the checksums")
		w.wants(w.ApproveDeletion(t.Context()), meta.ErrInconsistent)
		w.wants(w.Integrity().Suspended, meta.ErrInconsistent)
	}
	w.swap("t", w.Write)
	w.must(w.ApproveDeletion(t.Context()))
	w.must(w.Integrity().Suspended)
}

func TestTotalsDoNotDependOnBatches(t *testing.T) {
	single, batched := newWorld(t), newWorld(t)
	single.pushFour()
	var indexes []uint64
	for i := range single.index {
		indexes = append(indexes, i+1)
	}
	_, err := batched.Apply(indexes, single.log, nil)
	batched.must(err)
	seen := map[uint64]bool{}
	for _, i := range indexes {
		got, known := batched.TotalAt(i)
		if want, _ := single.TotalAt(i); !known || got != want || seen[got] {
			t.Errorf("entry %d: total %x, want %x, and a new one", i, got, want)
		}
		seen[got] = true
	}
}

func TestRunScansDailyAndAfterACorruptRead(t *testing.T) {
	for name, trigger := range map[string]func(*world){
		"daily": func(*world) { <-time.After(24 * time.Hour) },
		"read":  func(w *world) { _, _ = w.TagManifest("a", "v1") },
	} {
		synctest.Test(t, func(t *testing.T) {
			w := fragile(t, t.TempDir(), meta.Seam{})
			w.pushFour()
			w.must(w.Checkpoint(0, nil))
			before := read(t, w.db.Bolt().Path())
			w.run()
			<-time.After(25 * time.Hour)
			if time.Since(w.Integrity().Verified) != time.Hour || !bytes.Equal(before, read(t, w.db.Bolt().Path())) {
				t.Errorf("an idle day must scan, and must not write: %+v", w.Integrity())
			}
			w.swap("mc", w.Corrupt)
			trigger(w)
			synctest.Wait()
			if w.Integrity().Corrupt == nil {
				t.Errorf("%s: not detected", name)
			}
		})
	}
}

func TestReadErrorsAreUnknownForTenMinutes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var failing atomic.Bool
		s := meta.Seam{Read: func(f io.ReaderAt, b []byte, at int64) (int, error) {
			if failing.Load() {
				return 0, syscall.EIO
			}
			return f.ReadAt(b, at)
		}}
		w := fragile(t, ramDir(t), s)
		w.run()
		for range 2 {
			failing.Store(false)
			<-time.After(2 * time.Minute)
			w.must(w.Integrity().Unknown)
			failing.Store(true)
			w.wants(w.ApproveDeletion(t.Context()), meta.ErrUnreadable)
			<-time.After(9 * time.Minute)
			w.wants(w.Integrity().Unknown, meta.ErrUnreadable)
			w.must(w.Integrity().Corrupt)
		}
		<-time.After(3 * time.Minute)
		w.wants(w.Integrity().Corrupt, meta.ErrDamaged)
		if _, err := openFragile(t, ramDir(t), s); !errors.Is(err, meta.ErrUnreadable) || errors.Is(err, meta.ErrDamaged) {
			t.Errorf("open: %v, want ErrUnreadable", err)
		}
	})
}

func TestACanceledScanFindsNothing(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	w := newWorld(t)
	for range 10 {
		w.wants(w.Verify(ctx), context.Canceled)
	}
	w.must(w.Integrity().Unknown)
}

func TestAScanRenewsACorruptCheckpointFile(t *testing.T) {
	dir := ramDir(t)
	w := fragile(t, dir, meta.Seam{})
	w.must(os.Truncate(filepath.Join(dir, "CURRENT"), 100))
	w.must(errors.Join(w.Verify(t.Context()), w.Close()))
	fragile(t, dir, meta.Seam{})
}

// slowFirstScan returns a seam whose first scan runs in the background, and takes d.
func slowFirstScan(d time.Duration) meta.Seam {
	return meta.Seam{Large: true, BeforeFirstScan: func() { <-time.After(d) }}
}

func TestOnlyConfirmedPullsPassTheFirstScan(t *testing.T) {
	pull := func(w *world) error { _, _, err := w.StatTag("a", "v1"); return err }
	remove := func(w *world) error { return w.DeleteTag(w.t.Context(), "a", "v2", "") }
	blob := func(w *world) error { _, err := w.Blob("a", digest.FromString("x")); return err }
	for name, c := range map[string]struct {
		bucket  string
		request func(*world) error
		want    error
	}{
		"intact tag":       {"th", pull, nil},
		"intact blob":      {"th", blob, nil},
		"other repository": {"rn", pull, meta.ErrDamaged},
		"other manifest":   {"t", pull, meta.ErrDamaged},
		"other content":    {"mc", pull, meta.ErrDamaged},
		"other blob":       {"dg", blob, meta.ErrDamaged},
		"absent tag":       {"th", func(w *world) error { _, err := w.TagManifest("a", "v9"); return err }, meta.ErrDamaged},
		"list":             {"th", func(w *world) error { _, _, err := w.Tags("a", "", 9); return err }, meta.ErrDamaged},
		"write":            {"th", remove, meta.ErrDamaged},
	} {
		synctest.Test(t, func(t *testing.T) {
			dir := ramDir(t)
			w := fragile(t, dir, meta.Seam{})
			w.pushFour()
			w.swap(c.bucket, w.Corrupt)
			w.stop()
			if err := c.request(fragile(t, dir, slowFirstScan(time.Second))); !errors.Is(err, c.want) {
				t.Errorf("%s: got %v, want %v", name, err, c.want)
			}
		})
	}
}

func TestRequestsWaitForTheFirstScanOnlyFiveSeconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begun := time.Now()
		w := fragile(t, ramDir(t), slowFirstScan(time.Minute))
		_, err := w.TagManifest("a", "v1")
		if !meta.Absent(err) || time.Since(begun) != 5*time.Second || w.Integrity().Unknown == nil {
			t.Errorf("%v after %v, with %+v", err, time.Since(begun), w.Integrity())
		}
		w.must(w.ApproveDeletion(t.Context()))
		w.must(w.Integrity().Unknown)
	})
}

func TestTheStartItselfDoesNotWaitForTheFirstScan(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begun := time.Now()
		db := openKV(t, ramDir(t), slowFirstScan(time.Minute))
		if _, err := db.CopiesAfter(0, 1); err != nil || time.Since(begun) > 0 {
			t.Errorf("%v after %v", err, time.Since(begun))
		}
	})
}
