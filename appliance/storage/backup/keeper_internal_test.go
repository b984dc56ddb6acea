package backup

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/cluster/history"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/meta"
)

const day = 24 * time.Hour

// A box is a node with a nightly schedule. The time of a bubble begins at midnight.
type box struct {
	*site
	*Keeper
	data *datadir.Dir
	stop func()

	mu      sync.Mutex // guards the rest
	ahead   time.Duration
	wrong   error
	backups int
	hangs   bool

	checkTakes time.Duration // for the last snapshot; restart reads it
}

func newBox(t *testing.T) *box {
	b := &box{site: newSite(t), data: must(datadir.Open(t.TempDir())), stop: func() {}}
	b.site.now = func() time.Time {
		b.mu.Lock()
		defer b.mu.Unlock()
		return time.Now().Add(b.ahead)
	}
	t.Cleanup(func() { b.stop(); _ = b.data.Close() })
	return b
}

// set changes the box when its Keeper waits.
func (b *box) set(change func()) {
	synctest.Wait()
	b.mu.Lock()
	defer b.mu.Unlock()
	change()
}

func (b *box) restart() {
	b.stop()
	checkTakes := b.checkTakes
	live := new(config.Live)
	live.Set(config.Config{Backup: config.Backup{Dir: b.path, Schedule: "TZ=UTC 0 2 * * *", Recipients: b.to.Names()}})
	k := newKeeper(Config{Node: "n1", Dir: b.data, Log: quiet(), Live: live}, keeperDeps{
		now: b.site.now,
		doubt: func() error {
			b.mu.Lock()
			defer b.mu.Unlock()
			return b.wrong
		},
		registry: func(context.Context) (string, error) {
			<-time.After(checkTakes)
			return b.id, nil
		},
		past: func() (history.History, error) {
			b.mu.Lock()
			defer b.mu.Unlock()
			return b.past, nil
		},
		fetch: func(ctx context.Context, have io.Reader, w io.Writer) error {
			b.mu.Lock()
			b.backups++
			hangs := b.hangs
			b.doubt = b.wrong != nil
			b.mu.Unlock()
			if hangs {
				<-ctx.Done()
			}
			return Fetch(b.fetch).Encrypted(b.to)(ctx, have, w)
		},
		share:  func(context.Context, string, []byte) error { return errors.New("no majority") },
		shared: func(string) ([]byte, error) { return nil, fs.ErrNotExist },
		others: func() []meta.Node { return nil },

		sharedNames: func(string) ([]string, error) { return nil, nil },
	})
	ctx, cancel := context.WithCancel(b.t.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = k.Run(ctx) })
	b.Keeper, b.stop = k, func() { cancel(); running.Wait() }
	synctest.Wait()
}

// after lets time pass, and wants the number of backups in that time, and the problems at its end.
func (b *box) after(d time.Duration, backups int, reasons ...problem.Reason) {
	b.t.Helper()
	<-time.After(d)
	var made int
	b.set(func() { made, b.backups = b.backups, 0 })
	var got []problem.Reason
	for _, p := range b.Problems() {
		got = append(got, p.Reason)
	}
	if made != backups || !slices.Equal(got, reasons) {
		b.t.Errorf("%d backups and %v, want %d and %v", made, b.Problems(), backups, reasons)
	}
}

func (b *box) wantAge(age time.Duration) {
	b.t.Helper()
	if last := b.Status().Last; last == nil || last.AgeSeconds == nil || *last.AgeSeconds != int64(age/time.Second) {
		b.t.Errorf("the last backup is %+v, want the age %v", last, age)
	}
}

func TestTheScheduleOutlastsRestarts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBox(t)
		b.restart()
		b.after(3*time.Hour, 2) // at once, and at 02:00
		b.restart()
		b.after(time.Hour, 0)
		b.wantAge(2 * time.Hour)
		b.stop()
		b.after(3*day, 0)
		b.restart()
		b.after(time.Hour, 1)
		b.after(2*day, 2)
	})
}

func TestABackupThatBecomesDueDuringTheCheckIsMade(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBox(t)
		b.restart()
		b.after(2*time.Hour-time.Second, 1)

		b.checkTakes = time.Minute
		b.restart()
		b.after(time.Hour, 1)
	})
}

func TestAStepOfTheClockCausesNoStormAndNoGap(t *testing.T) {
	t.Parallel()
	for _, step := range []time.Duration{3650 * day, -3650 * day} {
		synctest.Test(t, func(t *testing.T) {
			b := newBox(t)
			b.restart()
			b.after(3*time.Hour, 2)
			b.set(func() { b.ahead = step })
			b.after(time.Hour, 0)
			b.Keeper = newKeeper(b.cfg, b.node) // which reads the corrected time
			b.wantAge(2 * time.Hour)
			b.restart() // the time of the point is still wrong
			b.after(time.Hour, 1)
			b.set(func() { b.ahead = 0 })
			b.after(3*day, 3)
		})
	}
}

func TestStartsWithAWrongClockCauseNoStormAndNoGap(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBox(t)
		b.restart()
		b.after(3*time.Hour, 2)
		b.set(func() { b.ahead, b.wrong = -3650*day, errors.New("behind") })
		for range 5 {
			b.restart()
			b.after(time.Minute, 0)
		}
		if last := b.Status().Last; last.AgeSeconds != nil {
			t.Errorf("the age is %d s", *last.AgeSeconds)
		}
		b.after(time.Hour, 1)
		b.after(day, 1)
	})
}

func TestAMissingDiskAndAHangingBackupAreProblems(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBox(t)
		b.restart()
		b.after(3*time.Hour, 2)
		ok(t, os.Rename(b.path, b.path+".away"))
		ok(t, os.Mkdir(b.path, 0o700))
		b.after(day, 0, problem.BackupFailed)
		b.restart()
		b.after(12*time.Hour, 0, problem.BackupFailed, problem.BackupOverdue)
		b.wantAge(37 * time.Hour)
		ok(t, os.Remove(b.path)) // fails unless it is empty
		ok(t, os.Rename(b.path+".away", b.path))
		b.after(2*time.Minute, 1)
		b.set(func() { b.hangs = true })
		b.after(day, 1, problem.BackupOverdue)
	})
}

func TestADirectoryThatAnotherNodeUsesIsNoLongerMissing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBox(t)
		ok(t, os.Rename(b.path, b.path+".away"))
		b.restart()
		b.after(0, 0, problem.BackupFailed)
		ok(t, os.Rename(b.path+".away", b.path))
		other := must(OpenDir(b.path))
		defer other.Close()
		ok(t, other.lock(true))
		b.after(2*time.Minute, 0)
		b.after(day, 0, problem.BackupOverdue)
	})
}

func TestAFailedCommandCountsOnlyForAKnownDirectory(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBox(t)
		b.restart()
		note := func(failure string) {
			ok(t, b.NoteBackup(t.Context(), api.BackupNote{Target: "/far", Directory: true, Error: failure}, "admin"))
		}
		note("a typing error")
		b.after(0, 1)
		note("")
		note("not mounted")
		b.after(day, 1, problem.BackupFailed)
		note("")
		b.after(0, 0)
	})
}

// die stops the box during its backup, and leaves the count of attempts as a killed process does.
func (b *box) die() {
	const name = datadir.Unfinished + "backup"
	left := must(os.ReadFile(b.data.Join(name)))
	b.stop()
	ok(b.t, b.data.Write(name, string(left)))
}

func TestAFatalBackupWaitsForItsNextTime(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBox(t)
		b.hangs = true
		for range 2 {
			b.restart()
			b.after(time.Minute, 1)
			b.die()
		}
		b.hangs = false
		b.restart()
		b.after(time.Hour, 0, problem.BackupFailed)

		b.stop() // off at night
		<-time.After(8 * time.Hour)
		b.restart()
		b.after(time.Minute, 1)
		ok(t, b.attempts.Err())
	})
}
