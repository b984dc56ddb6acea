package writeback_test

import (
	"errors"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/blobstore/writeback"
)

// A disk writes one request at a time. Requests spend their latency side by side, as on the way to a remote volume.
type disk struct {
	rate          float64 // bytes a second
	seek, latency time.Duration

	mu    sync.Mutex
	free  time.Time     // when the queue is empty
	queue time.Duration // the longest so far
}

func (d *disk) flush(_ *os.File, _, length int64) error {
	d.mu.Lock()
	wait := max(time.Until(d.free), 0) + d.seek + time.Duration(float64(length)/d.rate*1e9)
	d.free, d.queue = time.Now().Add(wait), max(d.queue, wait)
	d.mu.Unlock()
	<-time.After(wait + d.latency)
	return nil
}

func newWindow() *writeback.Window { return writeback.NewWindow(func() error { return nil }) }

// fill writes files side by side, and returns the share of the disk's rate that they have got.
func (d *disk) fill(t *testing.T, w *writeback.Window, files int, seconds float64) float64 {
	t.Helper()
	begun := time.Now()
	var all sync.WaitGroup
	for range files {
		all.Go(func() {
			if err := w.NewFile(d.flush, 0).Finish(nil, int64(d.rate*seconds)/int64(files)); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	return seconds / time.Since(begun).Seconds()
}

func TestTheQueueIsShortAndTheDiskIsBusy(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		rate                 float64
		seek, latency, queue time.Duration
		seconds, share       float64
	}{
		"eMMC":          {10e6, 4 * ms, 0, 70 * ms, 20, 0.87},
		"spinning disk": {100e6, 8 * ms, 0, 450 * ms, 20, 0.93},
		"NVMe":          {3e9, 0, ms / 10, 60 * ms, 1, 0.99},
		"slow volume":   {25e6, 0, 5 * ms, 100 * ms, 10, 0.97},
		"volume":        {125e6, 0, 5 * ms, 450 * ms, 2, 0.97},
		"fast volume":   {1e9, 0, 5 * ms, 150 * ms, 1, 0.97},
		"far volume":    {200e6, 0, 80 * ms, 450 * ms, 60, 0.95},
	} {
		for _, files := range []int{1, 8} {
			synctest.Test(t, func(t *testing.T) {
				d := &disk{rate: c.rate, seek: c.seek, latency: c.latency}
				if share := d.fill(t, newWindow(), files, c.seconds); share < c.share || d.queue > c.queue {
					t.Errorf("%s, %d files: %.3f of the rate, and a queue of %v", name, files, share, d.queue)
				}
			})
		}
	}
}

func TestTheWindowFollowsADiskThatChanges(t *testing.T) {
	for _, before := range []*disk{{rate: 1e9}, {rate: 10e6, latency: 200 * time.Millisecond}} {
		synctest.Test(t, func(t *testing.T) {
			w, slow := newWindow(), &disk{rate: 10e6}
			before.fill(t, w, 5, 10)
			slow.fill(t, w, 5, 30)
			slow.queue = 0
			slow.fill(t, w, 5, 5)

			(&disk{rate: 1e9}).fill(t, w, 5, 1)
			<-time.After(time.Minute)
			slow.fill(t, w, 5, 5)
			if slow.queue > 100*time.Millisecond {
				t.Errorf("the queue is %v long", slow.queue)
			}
		})
	}
}

func TestALongQueueOfAnotherProgramDoesNotStopAWriter(t *testing.T) {
	for _, files := range []int{1, 5} {
		synctest.Test(t, func(t *testing.T) {
			d := &disk{rate: 10e6, latency: 1500 * time.Millisecond}
			if share := d.fill(t, newWindow(), files, 20); share < 0.15 {
				t.Errorf("%d files: %.3f of the rate", files, share)
			}
		})
	}
}

// pull receives files for clients at a rate. It returns when the last byte has arrived, and when the disk has it.
func (d *disk) pull(t *testing.T, w *writeback.Window, files int, size, rate int64) (arrived, written float64) {
	t.Helper()
	const step = 100_000
	begun, awaited, times := time.Now(), make(chan struct{}), make([]float64, files)
	close(awaited)

	var all sync.WaitGroup
	for i := range files {
		all.Go(func() {
			f := w.NewFile(d.flush, 0)
			done := f.RunAhead(size, awaited)
			defer done()

			var err error
			for at := int64(step); at <= size && err == nil; at += step {
				<-time.After(step * time.Second / time.Duration(rate))
				err = f.Grown(nil, at)
			}
			times[i] = time.Since(begun).Seconds()
			if err := errors.Join(err, f.Finish(nil, size)); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	return slices.Max(times), time.Since(begun).Seconds()
}

func TestPullsOfAnySizeRunAheadOfTheDisk(t *testing.T) {
	for _, c := range []struct {
		files            int
		size, rate       int64
		arrived, written float64 // seconds
	}{
		{1, 60e6, 100e6, 0.6, 6},
		{1, 200e6, 100e6, 13.3, 20},
		{3, 100e6, 100e6, 23.3, 30},
		{1, 40e6, 8e6, 5, 5}, // the disk keeps up with a slow upstream
	} {
		synctest.Test(t, func(t *testing.T) {
			d := &disk{rate: 10e6}
			arrived, written := d.pull(t, newWindow(), c.files, c.size, c.rate)
			if math.Abs(arrived-c.arrived) > 1 || written > c.written+1 || d.queue > 100*time.Millisecond {
				t.Errorf("%+v: arrived after %.1f s, written after %.1f s, queue of %v", c, arrived, written, d.queue)
			}
		})
	}
}

func TestAnAbandonedPullFreesItsBacklog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, d, awaited := newWindow(), &disk{rate: 10e6}, make(chan struct{})
		close(awaited)
		abandoned := w.NewFile(d.flush, 0)
		done := abandoned.RunAhead(60e6, awaited)
		if err := abandoned.Grown(nil, 50e6); err != nil {
			t.Fatal(err)
		}
		done()

		if arrived, _ := d.pull(t, w, 1, 60e6, 100e6); arrived > 1 {
			t.Errorf("the next pull took %.1f s", arrived)
		}
	})
}

func TestAStalledFileHoldsUpNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, d, thaw := newWindow(), &disk{rate: 100e6}, make(chan struct{})
		defer close(thaw)
		if err := w.NewFile(d.flush, 0).Grown(nil, 3<<20); err != nil { // its client sends no more
			t.Fatal(err)
		}
		if share := d.fill(t, w, 1, 2); share < 0.97 {
			t.Errorf("beside an idle file: %.3f of the rate", share)
		}

		hung := w.NewFile(func(*os.File, int64, int64) error { <-thaw; return nil }, 0)
		go func() { _ = hung.Finish(nil, 1<<30) }()
		synctest.Wait()
		if share := d.fill(t, w, 1, 60); share < 0.93 { // two of its pieces can take 2 s each to become overdue
			t.Errorf("beside a hung file: %.3f of the rate", share)
		}
	})
}

// The model: each byte but a short tail is flushed once, and Finish fails exactly if a flush of its file has failed.
func TestRandomFilesGetTheirOwnErrors(t *testing.T) {
	for seed := range uint64(50) {
		synctest.Test(t, func(t *testing.T) {
			w := newWindow()
			var all sync.WaitGroup
			for i := range uint64(6) {
				all.Go(func() { writeRandomly(t, w, seed, i) })
			}
			all.Wait()
		})
	}
}

func writeRandomly(t *testing.T, w *writeback.Window, seed, file uint64) {
	t.Helper()
	random := rand.New(rand.NewPCG(seed, file))
	bad, delay := random.Int64N(20<<20), time.Millisecond<<random.IntN(13)
	var mu sync.Mutex
	var flushed, end, size int64
	var want error
	f := w.NewFile(func(_ *os.File, offset, length int64) error {
		<-time.After(delay * time.Duration(1+offset%3))
		mu.Lock()
		defer mu.Unlock()
		flushed, end = flushed+length, max(end, offset+length)
		if offset <= bad && bad < offset+length {
			want = errors.New("lost")
			return want
		}
		return nil
	}, 0)

	for range random.IntN(30) {
		size += random.Int64N(1 << 20)
		_ = f.Grown(nil, size) // Finish must repeat the error
		<-time.After(time.Microsecond << random.IntN(24))
	}
	if err := f.Finish(nil, size); !errors.Is(err, want) {
		t.Errorf("seed %d: got %v, want %v", seed, err, want)
	}
	if want == nil && (flushed != end || end > size || size-end > 128<<10) {
		t.Errorf("seed %d: flushed %d bytes up to %d, of %d", seed, flushed, end, size)
	}
}

// The kernel writes old dirty pages by itself. Then the waiting piece of each file takes no time.
func TestPiecesThatWereWrittenBeforeDoNotOpenTheWindow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, d := newWindow(), &disk{rate: 10e6}
		for range 8 {
			clean := w.NewFile(func(*os.File, int64, int64) error { return nil }, 0)
			if err := clean.Finish(nil, 320<<10); err != nil {
				t.Fatal(err)
			}
		}
		d.fill(t, w, 8, 10)
		if d.queue > 200*time.Millisecond {
			t.Errorf("the queue is %v long", d.queue)
		}
	})
}
