//go:build years

package years_test

import (
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
	"unsafe"
)

const (
	day  = 24 * time.Hour
	year = 365 * day
)

// A timeline has the layout of the type in testdata/main.go. All times are in nanoseconds.
type timeline struct {
	skipped, count atomic.Int64
	steps          [1 << 20]step
}

// A step has its true time, and the sum of all steps up to it.
type step struct{ at, skipped int64 }

// A clock is the simulated time of some processes.
type clock struct {
	file string
	line *timeline
}

func newClock(t *testing.T) clock {
	const size = unsafe.Sizeof(timeline{})
	f, err := os.Create(filepath.Join(t.TempDir(), "timeline"))
	must(t, err)
	defer f.Close()
	must(t, f.Truncate(int64(size)))
	b, err := syscall.Mmap(int(f.Fd()), 0, int(size), syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_SHARED)
	must(t, err)
	return clock{f.Name(), (*timeline)(unsafe.Pointer(&b[0]))}
}

func (c clock) now() time.Time { return time.Now().UTC().Add(time.Duration(c.line.skipped.Load())) }

// advance moves the time. A sleeping process notices that at the next world.rest.
func (c clock) advance(d time.Duration) {
	c.line.steps[c.line.count.Load()] = step{time.Now().UnixNano(), c.line.skipped.Load() + int64(d)}
	c.line.count.Add(1)
	c.line.skipped.Add(int64(d))
}
