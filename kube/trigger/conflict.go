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

// conflictTracker remembers which images were last set in workloads, to notice when something else changes them back.
type conflictTracker struct {
	mu    sync.Mutex // guards given
	given map[workloadKey]appliedImages
}

// appliedImages has the images that were last set in a workload.
type appliedImages struct {
	containers []container
	at         time.Time
	again      int // how often the same images were set in short succession
}

// pause returns how long the images stay as something else has set them.
func (i appliedImages) pause() time.Duration {
	if i.again == 0 {
		return 0
	}
	return min(conflictFirst<<min(i.again-1, 10), conflictMost)
}

// reverted reports whether images are the ones that were last set, and were changed back soon afterwards.
func (i appliedImages) reverted(images []container, now time.Time) bool {
	return now.Sub(i.at) < i.pause()+conflictSoon && slices.Equal(i.containers, images)
}

// wait returns how long a workload must wait until images may be set.
func (t *conflictTracker) wait(k workloadKey, images []container, now time.Time) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	last := t.given[k]
	if !last.reverted(images, now) {
		return 0
	}
	return max(0, last.at.Add(last.pause()).Sub(now))
}

// recordImages records the images that were set in a workload. It reports whether something else seems to change them
// back each time.
func (t *conflictTracker) recordImages(k workloadKey, images []container, now time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	next := appliedImages{containers: images, at: now}
	if last := t.given[k]; last.reverted(images, now) {
		next.again = last.again + 1
	}
	t.given[k] = next
	return next.again > 1
}

// forget must be called if a workload is deleted or no longer follows any tags.
func (t *conflictTracker) forget(k workloadKey) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.given, k)
}
