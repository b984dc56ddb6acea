package blobstore

import (
	"sync"
	"time"
)

// futureMax limits the number of files whose time is known to be in the future.
const futureMax = 1 << 16

// ageTracker corrects the times of files that lie in the future, because the clock was ahead then or is behind now.
// Without it, such a file would never become old. It is safe for concurrent use.
type ageTracker struct {
	mu      sync.Mutex
	noticed map[int64]time.Time // guarded by mu; by the time of a file, in Unix nanoseconds
}

// of returns the time of a file. For a time in the future, it returns when that time was first noticed, because the
// file is at least that old.
func (a *ageTracker) of(file time.Time) time.Time {
	now := time.Now()
	if !file.After(now) {
		return file
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if at, known := a.noticed[file.UnixNano()]; known {
		return at
	}
	if a.noticed == nil || len(a.noticed) >= futureMax {
		a.noticed = map[int64]time.Time{}
	}
	a.noticed[file.UnixNano()] = now
	return now
}
