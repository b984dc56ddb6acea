package stall

import (
	"slices"
	"sync"
	"time"
)

const (
	// A disk is slow if most small syncs of the last slowPeriod took longer than slowSync, and at least slowCount.
	slowSync   = time.Second
	slowPeriod = time.Minute
	slowCount  = 3
)

// SyncTimes has the durations of the last small syncs of one disk. The zero value is ready to use, and is safe for
// concurrent use.
type SyncTimes struct {
	mu     sync.Mutex
	recent [64]timedSync // a ring, with room for all slow syncs of one period
	newest int
}

type timedSync struct{ begun, ended time.Time }

// Add records a sync that ends now. Of overlapping syncs only the first counts, because one pause delays them all.
func (s *SyncTimes) Add(begun time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if begun.Before(s.recent[s.newest].ended) {
		return
	}
	s.newest = (s.newest + 1) % len(s.recent)
	s.recent[s.newest] = timedSync{begun, time.Now()}
}

// Slow returns the typical duration of a sync if the disk is slow, and otherwise 0.
func (s *SyncTimes) Slow() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	var slow []time.Duration
	fast := 0
	for _, r := range s.recent {
		if time.Since(r.ended) > slowPeriod {
			continue
		}
		if took := r.ended.Sub(r.begun); took > slowSync {
			slow = append(slow, took)
		} else {
			fast++
		}
	}

	if len(slow) < slowCount || len(slow) <= fast {
		return 0
	}
	slices.Sort(slow)
	return slow[len(slow)/2]
}
