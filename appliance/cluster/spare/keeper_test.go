package spare_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/appliance/cluster/spare"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/raft"
)

// A node has a real database, and a model of the log and the disk.
type node struct {
	t      *testing.T
	cfg    spare.Config
	dbDir  string
	keeper *spare.Keeper
	stop   func()

	cut, last   atomic.Uint64 // the log has the entries after cut
	entryBytes  atomic.Int64
	full, peers atomic.Bool
}

func newNode(t *testing.T, smallBytes int64) *node {
	n := &node{t: t, dbDir: t.TempDir()}
	db, err := meta.OpenDB(meta.DBConfig{Dir: n.dbDir})
	must(t, err)
	n.cfg = spare.Config{
		Dir: filepath.Join(t.TempDir(), "spare"), DB: db, Log: slog.New(slog.DiscardHandler), SmallBytes: smallBytes,
		Activity: func() <-chan struct{} {
			active := make(chan struct{})
			close(active)
			return active
		},
		Single: func() bool { return !n.peers.Load() },
		Disk: func() (spare.Disk, error) {
			if n.full.Load() {
				return spare.Disk{Size: 1 << 31, Room: -1 << 28}, nil
			}
			return spare.Disk{Size: 1 << 31, Free: 1 << 27, Room: -1 << 27}, nil // uploads are rejected already
		},
	}
	n.write()
	n.start()
	t.Cleanup(func() {
		n.stop()
		_ = db.Close() // a test may have corrupted it
	})
	return n
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (n *node) start() {
	ctx, cancel := context.WithCancel(n.t.Context())
	n.keeper = spare.NewKeeper(n.cfg)
	var running sync.WaitGroup
	running.Go(func() { n.keeper.Run(ctx, n) })
	n.stop = func() {
		cancel()
		running.Wait()
	}
	synctest.Wait()
}

func (n *node) Status() raft.Status {
	return raft.Status{FirstIndex: n.cut.Load() + 1, LastIndex: n.last.Load()}
}

func (n *node) BytesAfter(index uint64) (int64, error) {
	return int64(n.last.Load()-index) * n.entryBytes.Load(), nil
}

func (n *node) Propose(_ context.Context, command []byte) ([]byte, error) {
	results, err := n.cfg.DB.Apply([]uint64{n.last.Add(1)}, [][]byte{command}, nil)
	must(n.t, err)
	return results[0], nil
}

func (n *node) write() {
	must(n.t, meta.NewStore(n.cfg.DB, n, meta.StoreConfig{}).PutSecret(n.t.Context(), "name", []byte("precious")))
}

func (n *node) truncate() { n.cut.Store(max(n.cut.Load(), min(n.last.Load()-1, n.keeper.Retain()))) }

func pass(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

// copied returns the index of the copy, which must be intact and the only file. It returns 0 if there is none.
func (n *node) copied() (index uint64) {
	n.t.Helper()
	files, _ := filepath.Glob(filepath.Join(n.cfg.Dir, "*"))
	if len(files) == 0 {
		return 0
	}
	if _, err := fmt.Sscanf(filepath.Base(files[0]), "%d.db", &index); err != nil || len(files) > 1 {
		n.t.Fatalf("files: %v", files)
	}
	err := meta.CheckFile(files[0])
	if err != nil && n.full.Load() { // it cannot be replaced, and a salvage may need it
		return 0
	}
	must(n.t, err)
	return index
}

func corrupt(t *testing.T, dir string) {
	files, _ := filepath.Glob(filepath.Join(dir, "*.db"))
	for _, name := range files {
		b, err := os.ReadFile(name)
		must(t, err)
		f, err := os.OpenFile(name, os.O_WRONLY, 0)
		must(t, err)
		_, err = f.Write(bytes.ReplaceAll(b, []byte("precious"), []byte("precioux")))
		must(t, errors.Join(err, f.Close()))
	}
}

func TestTheLogContinuesTheCopyOrTheLackIsReported(t *testing.T) {
	for seed, small := range []int64{0, spare.SmallBytes} {
		synctest.Test(t, func(t *testing.T) {
			n, r := newNode(t, small), rand.New(rand.NewPCG(uint64(seed), 1))
			n.entryBytes.Store(20 << 10)
			for step := range 120 {
				n.write()
				before, action := n.copied(), r.IntN(7)
				switch action {
				case 0:
					n.full.Store(r.IntN(3) == 0)
				case 1:
					n.peers.Store(r.IntN(3) == 0)
				case 2:
					n.stop()
					corrupt(t, n.cfg.Dir)
					n.start()
				case 3: // an older release truncates the log
					n.stop()
					n.cut.Store(n.last.Load() - 1)
					n.start()
				case 4:
					must(t, os.RemoveAll(n.cfg.Dir))
				default:
					n.truncate()
					if !n.full.Load() && !n.peers.Load() && n.copied() < n.cut.Load() {
						t.Fatalf("seed %d, step %d: the truncation went beyond the copy", seed, step)
					}
				}
				pass(time.Minute)
				index, missing := n.copied(), n.keeper.Missing()
				if index < before && action != 2 && action != 4 && !n.peers.Load() {
					t.Fatalf("seed %d, step %d: a small copy was dropped", seed, step)
				}
				lacks, wanted := index < n.cut.Load(), !n.full.Load() && !n.peers.Load()
				if wanted && lacks || n.peers.Load() && index > 0 || (missing != nil) != (lacks && !n.peers.Load()) {
					t.Fatalf("seed %d, step %d: copy %d, cut %d, wanted %t, missing: %v",
						seed, step, index, n.cut.Load(), wanted, missing)
				}
			}
		})
	}
}

func TestALargeDatabaseIsCopiedWhenTheLogHasOutgrownIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, 0)
		n.write()
		n.truncate()
		pass(time.Minute)
		if n.copied() != 0 || n.cut.Load() != 0 {
			t.Fatal("a short log was truncated, or has caused a copy")
		}
		n.entryBytes.Store(1 << 30)
		pass(time.Minute)
		n.truncate()
		if n.copied() != 2 || n.cut.Load() != 1 {
			t.Errorf("copy %d and cut %d, want 2 and 1", n.copied(), n.cut.Load())
		}
	})
}

func TestACorruptCopyIsReplacedWithinADay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, spare.SmallBytes)
		n.write()
		n.truncate()
		corrupt(t, n.cfg.Dir)
		pass(24*time.Hour + time.Minute)
		if n.copied() != 2 {
			t.Error("there is no copy")
		}
	})
}

func TestACorruptDatabaseNeitherReplacesNorDropsItsCopy(t *testing.T) {
	for _, full := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			n := newNode(t, spare.SmallBytes)
			n.write()
			n.truncate()
			n.write()
			n.write()
			corrupt(t, n.dbDir)
			n.full.Store(full)
			n.truncate()
			pass(time.Minute)
			if n.copied() != 2 || n.cut.Load() != 2 {
				t.Errorf("full disk %t: copy %d and cut %d, want 2 and 2", full, n.copied(), n.cut.Load())
			}
		})
	}
}
