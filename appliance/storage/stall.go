package storage

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/blobstore/stall"
)

// These count the rounds of diskLoop, which last a second. A pause of the process is one round.
const (
	// testRounds is how often the disk is tested while one checkpoint runs.
	testRounds = int64(stall.Suspect / time.Second)
	// checkpointRounds is when a checkpoint counts as stalled, although test writes finish.
	checkpointRounds = 600
)

var (
	errDirStalled = fmt.Errorf("%w: the data directory %w; see the errors of its disk with dmesg, and check the "+
		"connection to the disk and whether its file system is frozen", blobstore.ErrDisk, stall.ErrStalled)
	errCheckpointStalled = fmt.Errorf("a checkpoint of the metadata %w", stall.ErrStalled)
)

// A dirWatch notices that the data directory hangs outside the blob store and the log.
type dirWatch struct {
	stall.Watch // of the system calls of diskLoop

	checkpoint time.Time    // when the running checkpoint began; owned by diskLoop
	rounds     atomic.Int64 // for how long it has run
}

func (w *dirWatch) err() error {
	switch {
	case w.Stalled():
		return errDirStalled
	case w.rounds.Load() >= checkpointRounds:
		return errCheckpointStalled
	}
	return nil
}

// followCheckpoint takes the start of the running checkpoint, or zero. A checkpoint may sync many megabytes, so the
// disk counts as hung only if a small test write hangs, too.
func (w *dirWatch) followCheckpoint(begun time.Time, testWrite func() error) {
	if begun.IsZero() || !begun.Equal(w.checkpoint) {
		w.checkpoint = begun
		w.rounds.Store(0)
		return
	}
	if w.rounds.Add(1)%testRounds == 0 {
		_ = w.Time(testWrite) // an error is a response, and the checkpoint reports its own
	}
}

// testMetadataDisk writes a small file beside the database. After a crash, the next start removes the file.
func (s *Store) testMetadataDisk() error {
	dir, err := s.Dir.Sub(datadir.Meta)
	if err != nil {
		return err
	}
	f, err := os.OpenFile(filepath.Join(dir, "probe.tmp"), os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = f.WriteString("probe\n")
	return errors.Join(err, f.Sync(), f.Close(), os.Remove(f.Name()))
}

func (s *Store) logStall(stalled bool) {
	if stalled {
		s.Log.Error("the data directory is stalled, rejecting uploads", "dir", s.Dir.Origin)
		return
	}
	s.Log.Info("the data directory responds again", "dir", s.Dir.Origin)
}

// DiskStalled returns a [stall.ErrStalled] while the disk of the blobs or of the checkpoints hangs. It reads only
// memory.
func (s *Store) DiskStalled() error { return cmp.Or(s.local.Stalled(), s.dirWatch.err()) }

// Stalled is like [Store.DiskStalled], but includes the metadata log.
func (s *Store) Stalled() error {
	if err := s.DiskStalled(); err != nil || s.Offline {
		return err
	}
	return s.Cluster.Node.Stalled()
}

// SlowDisk returns a problem while small syncs of the log or of the blobs are slow. It reads only memory.
func (s *Store) SlowDisk() []problem.Problem {
	if s.Offline {
		return nil
	}
	return slowDisk(s.Dir.Origin, s.Cluster.Node.SlowSync(), s.local.SlowSync())
}

// slowDisk takes the times of slow syncs, or 0. It prefers the log, because the blobs are usually on the same disk.
func slowDisk(dir string, log, blobs time.Duration) []problem.Problem {
	if log == 0 && blobs == 0 {
		return nil
	}
	disk := "the disk of the data directory " + dir
	if log == 0 {
		disk = "the disk for blobs"
	}
	return problem.DiskSlow.If(fmt.Sprintf("A small write to %s takes about %v. Each push needs several.",
		disk, cmp.Or(log, blobs).Round(time.Second)))
}
