package trigger

import (
	"slices"
	"sync"
	"time"
)

// These are the pauses before a workload's images are set again, after something else has changed them back. The first
// time there is no pause, because that may have been a manual edit. Then the pause grows, because two programs that
// disagree would replace pods forever.
const (
	conflictSoon  = time.Minute
	conflictFirst = 10 * time.Second
	conflictMost  = 10 * time.Minute
)

// conflicts remembers which images were last set in workloads, to notice when something else changes them back.
type conflicts struct {
	mu    sync.Mutex // guards given
	given map[key]given
}

// given has the images that were last set in a workload.
type given struct {
	containers []container
	at         time.Time
	again      int // how often the same images were set in short succession
}

// pause returns how long the images stay as something else has set them.
func (g given) pause() time.Duration {
	if g.again == 0 {
		return 0
	}
	return min(conflictFirst<<min(g.again-1, 10), conflictMost)
}

// undone reports whether images are the ones that were last set, and were changed back soon afterwards.
func (g given) undone(images []container, now time.Time) bool {
	return now.Sub(g.at) < g.pause()+conflictSoon && slices.Equal(g.containers, images)
}

// wait returns how long a workload must wait until images may be set.
func (r *conflicts) wait(k key, images []container, now time.Time) time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	last := r.given[k]
	if !last.undone(images, now) {
		return 0
	}
	return max(0, last.at.Add(last.pause()).Sub(now))
}

// recordImages records the images that were set in a workload. It reports whether something else seems to change them
// back each time.
func (r *conflicts) recordImages(k key, images []container, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	next := given{containers: images, at: now}
	if last := r.given[k]; last.undone(images, now) {
		next.again = last.again + 1
	}
	r.given[k] = next
	return next.again > 1
}

// forget must be called if a workload is deleted or no longer follows any tags.
func (r *conflicts) forget(k key) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.given, k)
}
