package main

import (
	"math"
	"net"
	"os"
	"runtime"
	"runtime/metrics"
	"sort"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"

	"skerry.dev/skerry/blobstore"
)

// A timeline is the content of the file that all processes of a test map. ../clock_test.go writes it.
type timeline struct {
	skipped, count int64
	steps          [1 << 20]struct{ at, skipped int64 }
}

// YEARS_TIMELINE names the file with the timeline. SKERRY_CLOCK_FILE is for experiments with a wrong clock. It names a
// file with a number of seconds, which are added to the wall clock alone.
func init() {
	skipped, wall := new(int64), new(int64)
	if name := os.Getenv("YEARS_TIMELINE"); name != "" {
		line := mapTimeline(name)
		skipped, blobstore.FileTime = &line.skipped, line.fileTime
		if len(os.Args) > 1 && os.Args[1] == "serve" {
			go reportRests()
		}
	}
	runtime.SetOffsets(skipped, wall)
	if name := os.Getenv("SKERRY_CLOCK_FILE"); name != "" {
		readOffset(name, wall)
		go func() {
			for range time.Tick(50 * time.Millisecond) {
				readOffset(name, wall)
			}
		}()
	}
}

// reportRests returns each byte of the test as soon as no goroutine has work. The byte also wakes the scheduler, which
// then runs the timers that are due.
func reportRests() {
	listener, err := net.Listen("unix", "@years-"+strconv.Itoa(os.Getpid()))
	if err != nil {
		panic(err)
	}
	test, err := listener.Accept()
	counts := []metrics.Sample{
		{Name: "/sched/goroutines/runnable:goroutines"},
		{Name: "/sched/goroutines/not-in-go:goroutines"},
	}
	blocked := uint64(math.MaxUint64) // some system calls never return
	for b := make([]byte, 1); err == nil; _, err = test.Write(b) {
		if _, err := test.Read(b); err != nil {
			return
		}
		// It looks twice, because a goroutine may wait for data that has just arrived.
		for quiet := 0; quiet < 2; quiet++ {
			time.Sleep(time.Millisecond)
			metrics.Read(counts)
			runnable, inKernel := counts[0].Value.Uint64(), counts[1].Value.Uint64()
			blocked = max(1, min(blocked, inKernel)) // one waits for signals
			if runnable > 0 || inKernel > blocked {
				quiet = -1
			}
		}
	}
}

func mapTimeline(name string) *timeline {
	f, err := os.Open(name)
	if err != nil {
		panic(err)
	}
	defer f.Close()
	b, err := syscall.Mmap(int(f.Fd()), 0, int(unsafe.Sizeof(timeline{})), syscall.PROT_READ, syscall.MAP_SHARED)
	if err != nil {
		panic(err)
	}
	return (*timeline)(unsafe.Pointer(&b[0]))
}

// fileTime converts a time that the kernel has given to a file.
func (l *timeline) fileTime(sec, nsec int64) time.Time {
	t := time.Unix(sec, nsec)
	var now syscall.Timeval
	if syscall.Gettimeofday(&now) != nil || sec > now.Sec+1 { // the program has set a later time itself
		return t
	}
	// The kernel's clock for files lags by up to a tick. A file must not seem to be from before the last step.
	latest := t.Add(10 * time.Millisecond).UnixNano()
	before := sort.Search(int(atomic.LoadInt64(&l.count)), func(i int) bool { return l.steps[i].at > latest })
	if before == 0 {
		return t
	}
	return t.Add(time.Duration(l.steps[before-1].skipped))
}

// readOffset keeps the last offset while the file is being written.
func readOffset(name string, wall *int64) {
	text, _ := os.ReadFile(name)
	if seconds, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64); err == nil {
		atomic.StoreInt64(wall, seconds)
	}
}
