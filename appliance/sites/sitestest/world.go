package sitestest

import (
	"os"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"skerry.dev/skerry/appliance/wait"
)

// A World has the clock and the files of some registries. Only the goroutine of the test may change its registries.
type World struct {
	T      *testing.T
	Centre *Centre

	dir     string
	skipped atomic.Int64 // a time.Duration
}

// Run calls test in a new bubble, with a running centre that has no sites.
func Run(t *testing.T, test func(*World)) {
	synctest.Test(t, func(t *testing.T) {
		w := &World{T: t, dir: fastParent()}
		w.dir = w.Dir()
		t.Cleanup(func() { w.Must(os.RemoveAll(w.dir)) })
		w.Centre = newCentre(w)
		test(w)
	})
}

// fastParent returns a directory in memory, where fsync costs nothing. It returns "" if none has enough space.
func fastParent() string {
	const dir, freeMin = "/dev/shm", 512 << 20
	var fs unix.Statfs_t
	if unix.Access(dir, unix.W_OK) != nil || unix.Statfs(dir, &fs) != nil || int64(fs.Bavail)*fs.Frsize < freeMin {
		return ""
	}
	return dir
}

// Dir returns a new directory.
func (w *World) Dir() string {
	dir, err := os.MkdirTemp(w.dir, "skerry-sites-")
	w.Must(err)
	return dir
}

// Must ends the test after an error.
func (w *World) Must(err error) {
	if err != nil {
		w.T.Helper()
		w.T.Fatal(err)
	}
}

// Now returns the time of all registries.
func (w *World) Now() time.Time { return time.Now().Add(time.Duration(w.skipped.Load())) }

// Skip advances the time of the registries without running their timers. Windows open, and grace periods end.
func (w *World) Skip(d time.Duration) { w.skipped.Add(int64(d)) }

// Pass lets time pass, and returns when all that was due is done.
func (w *World) Pass(d time.Duration) {
	wait.For(w.T.Context(), d)
	synctest.Wait()
}
