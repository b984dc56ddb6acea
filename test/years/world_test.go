//go:build years

package years_test

import (
	"flag"
	"fmt"
	"iter"
	"net"
	"os"
	"slices"
	"syscall"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/wait"
)

var (
	program = flag.String("program", "", "the `path` of a program that the script build has made")
	years   = flag.Float64("years", 11, "the length of a life")
	every   = flag.Int("every", 45, "live one day in so many `days`; more than 91 look like a jump of the clock")
)

const (
	firstDays = 10  // are all lived
	triesMax  = 120 // of a check
)

// A world has the nodes of one life, and their time.
type world struct {
	clock
	t       *testing.T
	scratch string // a directory
	began   time.Time
	nodes   []*node
	retry   time.Duration   // passes between two tries of a check
	failed  map[string]bool // by check
}

func newWorld(t *testing.T) *world {
	if *program == "" {
		t.Fatal("-program is not set: run make years")
	}
	t.Parallel()
	w := &world{clock: newClock(t), t: t, retry: 5 * time.Second, failed: map[string]bool{}}
	w.scratch = w.disk(256)
	w.until(12)
	w.began = w.now().Truncate(day)
	return w
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// disk mounts an empty file system.
func (w *world) disk(mebibytes int) string {
	dir := w.t.TempDir()
	must(w.t, os.NewSyscallError("mount", syscall.Mount("none", dir, "tmpfs", 0, fmt.Sprintf("size=%dm", mebibytes))))
	w.t.Cleanup(func() { must(w.t, syscall.Unmount(dir, syscall.MNT_DETACH)) })
	return dir
}

func (w *world) today() int { return int(w.now().Sub(w.began) / day) }

// days yields the number of each lived day, at its midnight.
func (w *world) days() iter.Seq[int] {
	return func(yield func(int) bool) {
		for d := 1; d <= int(*years*365); d++ {
			if d > firstDays && d%*every != 0 {
				continue
			}
			w.pass(w.began.AddDate(0, 0, d).Sub(w.now()))
			if !yield(d) {
				return
			}
		}
	}
}

// until lets the time pass until the next full hour with that number.
func (w *world) until(hour time.Duration) {
	now := w.now()
	w.pass((day + hour*time.Hour - now.Sub(now.Truncate(day))) % day)
}

// pass makes steps, and lets the nodes finish their work before and after each.
func (w *world) pass(steps ...time.Duration) {
	w.rest()
	for _, d := range steps {
		w.advance(max(d, 0))
		w.rest()
	}
}

// rest waits until each node has had no work for a moment. Several nodes give each other work, so it repeats that.
func (w *world) rest() {
	nodes, b := w.running(), make([]byte, 1)
	for range nodes {
		for _, transfer := range []func(net.Conn, []byte) (int, error){net.Conn.Write, net.Conn.Read} {
			for _, n := range nodes {
				must(w.t, n.rests.SetDeadline(time.Now().Add(2*time.Minute)))
				if _, err := transfer(n.rests, b); err != nil {
					w.t.Fatalf("day %d: %s has ended, or never rests: %v", w.today(), n.name, err)
				}
			}
		}
	}
}

func (w *world) running() []*node {
	return slices.DeleteFunc(slices.Clone(w.nodes), func(n *node) bool { return n.rests == nil })
}

// check repeats try until it succeeds. Only the first failure of a check is reported, and the life continues, so that
// one run finds several faults.
func (w *world) check(what string, try func() error) {
	w.t.Helper()
	err := try()
	for tries := 1; err != nil && tries < triesMax && !w.failed[what]; tries++ {
		wait.For(w.t.Context(), time.Duration(tries)*time.Millisecond/4) // for the mocks, which rest does not watch
		w.advance(w.retry)
		w.rest()
		err = try()
	}
	if err != nil {
		w.fail(what, err)
	}
}

func (w *world) fail(what string, err error) {
	w.t.Helper()
	if !w.failed[what] {
		w.t.Errorf("day %d: %s: %v", w.today(), what, err)
	}
	w.failed[what] = true
}
