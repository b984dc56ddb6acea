package remote

import (
	"context"
	"slices"
	"sync"
	"time"

	"skerry.dev/skerry/appliance/wait"
)

// RequestsMax is how many requests all jobs together send to one registry at once.
const RequestsMax = 8

// reducedFor is how long a registry has fewer slots after a 429. It exceeds the three pauses that lead to a single
// slot, so a request that always gets 429 fails in the end.
const reducedFor = 5 * pauseMax

// A slot is the right to one request.
type slot struct {
	job      *Job
	download bool
	rank     time.Time // the earliest gets the next free slot
	granted  chan struct{}
	reduced  bool // the limit was reduced while the slot was held; guarded by slotPool.mu
}

// A slotPool has the slots of one registry. The zero value has [RequestsMax]. It is safe for concurrent use.
//
// A 429 can mean too many requests at once, or too many in an hour, and the response does not show which. So the pool
// pauses and halves its slots. If a single request still gets 429, concurrency is not the cause. Then the pool does
// nothing, and the caller gets the error with the pause of [backoff].
type slotPool struct {
	mu      sync.Mutex // guards all fields
	held    []*slot
	waiting []*slot // sorted by rank

	pausedUntil  time.Time
	reducedUntil time.Time
	reducedTo    int
}

// acquire waits until s is granted. The caller must release s, unless acquire returns the error of ctx.
func (p *slotPool) acquire(ctx context.Context, s *slot) error {
	p.mu.Lock()
	at := len(p.waiting)
	for at > 0 && p.waiting[at-1].rank.After(s.rank) {
		at--
	}
	p.waiting = slices.Insert(p.waiting, at, s)
	p.grantLocked()
	p.mu.Unlock()

	err := wait.Closed(ctx, s.granted)
	if err != nil {
		p.release(s)
	}
	return err
}

// release removes a held or a waiting slot. It reports whether the limit was reduced while s was held.
func (p *slotPool) release(s *slot) (reduced bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	isReleased := func(other *slot) bool { return other == s }
	p.held = slices.DeleteFunc(p.held, isReleased)
	p.waiting = slices.DeleteFunc(p.waiting, isReleased)
	p.grantLocked()
	return s.reduced
}

// throttled records that any request, also that of a pull, has got a 429 with this pause.
func (p *slotPool) throttled(pause time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if pause > pauseMax { // a quota is used up, and the requests that it does not count may go on
		pause = pauseFirst
	}
	now := time.Now()
	switch {
	case now.Before(p.pausedUntil), len(p.held) > p.limitLocked(): // the last reduction has had no effect yet
	case len(p.held) <= 1:
		return
	default:
		p.reducedTo = (len(p.held) + 1) / 2
		p.reducedUntil = now.Add(reducedFor)
		for _, s := range p.held {
			s.reduced = true
		}
	}
	// Without a held slot, the 429 is that of a pull. Such responses must not stop the jobs for ever.
	if until := now.Add(pause); until.After(p.pausedUntil) && len(p.held) > 0 {
		p.pausedUntil = until
		time.AfterFunc(pause, p.resume)
	}
}

func (p *slotPool) resume() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.grantLocked()
}

func (p *slotPool) limitLocked() int {
	if time.Now().Before(p.reducedUntil) {
		return p.reducedTo
	}
	return RequestsMax
}

// grantLocked gives the free slots to the waiting requests.
func (p *slotPool) grantLocked() {
	if time.Now().Before(p.pausedUntil) {
		return
	}
	for limit := p.limitLocked(); len(p.held) < limit; {
		at := slices.IndexFunc(p.waiting, func(s *slot) bool { return p.admitsLocked(s, limit) })
		if at < 0 {
			return
		}
		s := p.waiting[at]
		p.waiting = slices.Delete(p.waiting, at, at+1)
		p.held = append(p.held, s)
		close(s.granted)
	}
}

// admitsLocked reports whether s may take a free slot. A download can hold its slot for hours. So the downloads of one
// job take 6 of 8 slots, and those of all background jobs together take 7.
func (p *slotPool) admitsLocked(s *slot, limit int) bool {
	if !s.download {
		return true
	}
	var ofJob, inBackground int
	for _, other := range p.held {
		if other.download && other.job == s.job {
			ofJob++
		}
		if other.download && other.job.Background {
			inBackground++
		}
	}
	if s.job.Background && inBackground >= max(limit-1, 1) {
		return false
	}
	return ofJob < max(limit*3/4, 1)
}
