package scans

import (
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/scans/scan"
)

// The pause before a retry doubles between these limits.
const retryMin, retryMax = 5 * time.Second, 10 * time.Minute

func longer(pause time.Duration) time.Duration { return min(max(2*pause, retryMin), retryMax) }

// A task is work that can fail. The zero value is a whole round.
type task struct{ layer, database digest.Digest }

type failure struct {
	err   error
	pause time.Duration
	retry time.Time
}

// failedTasks has the tasks whose last attempt has failed. They are only in memory. The zero value is ready, and is
// safe for concurrent use.
type failedTasks struct {
	mu  sync.Mutex
	all map[task]failure
}

// record records the outcome of a task.
func (f *failedTasks) record(t task, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err == nil {
		delete(f.all, t)
		return
	}
	if f.all == nil {
		f.all = map[task]failure{}
	}
	pause := longer(f.all[t].pause)
	if t.database != "" && errors.Is(err, scan.ErrDatabase) {
		pause = matchEvery
	}
	f.all[t] = failure{err, pause, time.Now().Add(pause)}
}

// last returns the error of a task, or nil.
func (f *failedTasks) last(t task) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.all[t].err
}

// due reports whether a task may be tried now.
func (f *failedTasks) due(t task) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return !time.Now().Before(f.all[t].retry)
}

// untilRetry returns the time until the next round if nothing changes.
func (f *failedTasks) untilRetry() time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()
	least := time.Hour
	for _, failed := range f.all {
		least = min(least, time.Until(failed.retry))
	}
	return max(least, retryMin)
}

// ofLayers returns the number of layers that could not be read, and one of the errors.
func (f *failedTasks) ofLayers() (n int, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for t, failed := range f.all {
		if t.layer != "" {
			n++
			err = failed.err
		}
	}
	return n, err
}

// forgetDue removes the tasks that were due at the start of a complete round, because no image needs them any more.
func (f *failedTasks) forgetDue(start time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	maps.DeleteFunc(f.all, func(_ task, failed failure) bool { return !failed.retry.After(start) })
}

func (f *failedTasks) clear() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.all = nil
}
