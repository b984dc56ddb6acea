package remote

import (
	"context"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"time"

	"skerry.dev/skerry/appliance/wait"
)

// RequestsMax is how many requests all jobs together send to one registry at once. A further job still sends one.
const RequestsMax = 8

const (
	// reducedFor is how long after the last reduction all slots return.
	reducedFor = 5 * time.Minute
	// rejectedMax is how many failed objects a lane remembers.
	rejectedMax = 64
)

// A lane is a kind of request that has a limit of its own, because registries limit manifests and blobs separately.
type lane int

const (
	documentLane lane = iota
	blobLane
	lanes
)

// A slot is the right to one request.
type slot struct {
	job       *Job
	lane      lane
	download  bool      // the request may take hours
	rank      time.Time // the earliest gets the next free slot
	overdue   time.Time // from then on, a job without a slot may exceed a reduced limit
	heldSince time.Time
	granted   chan struct{}
}

// A slotPool has the slots of one registry. The zero value has [RequestsMax]. It is safe for concurrent use.
//
// An overload can mean too many requests at once, or too many in a second, and the response does not show which. So the
// lane pauses, and halves its slots. The pool never ends a request; [Retry] does.
type slotPool struct {
	mu      sync.Mutex // guards all fields
	held    []*slot
	waiting []*slot // sorted by rank
	lanes   [lanes]laneLimit
}

// A laneLimit is what overloads have left of the slots of a lane.
type laneLimit struct {
	pausedUntil  time.Time
	reducedUntil time.Time
	reducedTo    int
	growAt       time.Time
	growEvery    time.Duration
	rejected     []string // the paths that have failed last
}

// slots returns the limit without the pause.
func (l *laneLimit) slots() int {
	if time.Now().Before(l.reducedUntil) {
		return l.reducedTo
	}
	return RequestsMax
}

func (l *laneLimit) paused() bool { return time.Now().Before(l.pausedUntil) }

// reduce lowers the limit. One slot returns with the first success after pauseShort. That time doubles with each
// further reduction, up to pauseLong, so a fixed limit is tried rarely.
func (l *laneLimit) reduce(to int) {
	now := time.Now()
	if now.After(l.reducedUntil) {
		l.growEvery = 0
	}
	l.growEvery = min(max(2*l.growEvery, pauseShort), pauseLong)
	l.reducedTo, l.reducedUntil, l.growAt = to, now.Add(reducedFor), now.Add(l.growEvery)
}

func (l *laneLimit) grow() {
	if now := time.Now(); l.slots() < RequestsMax && now.After(l.growAt) {
		l.reducedTo++
		l.growAt = now.Add(l.growEvery)
	}
}

// failsAgain records the failure of a path, and reports whether that path has failed before.
func (l *laneLimit) failsAgain(path string) bool {
	if slices.Contains(l.rejected, path) {
		return true
	}
	l.rejected = append(l.rejected[max(len(l.rejected)-rejectedMax+1, 0):], path)
	return false
}

// use calls request while it holds s.
func (p *slotPool) use(ctx context.Context, s *slot, request func(context.Context) error) error {
	s.rank, s.granted = time.Now(), make(chan struct{})
	t := turnOf(ctx)
	if t != nil {
		s.rank = t.setBack.orLater(t.began)
	}

	s.overdue = time.Now().Add(crowdedMax)
	reminder := time.AfterFunc(crowdedMax, p.resume)
	p.enqueue(s)
	err := wait.Closed(ctx, s.granted)
	reminder.Stop()

	if err == nil {
		err = request(context.WithValue(ctx, slotKey{}, s))
	}

	// Some slowly failing objects would take all slots. The first image keeps its rank, to see whether waiting helps.
	if t != nil && !t.isFirst() && Temporary(err) && failureOf(err).wastesSlot() {
		t.setBack.set()
	}
	p.release(s, err == nil)
	return err
}

func (p *slotPool) enqueue(s *slot) {
	p.mu.Lock()
	defer p.mu.Unlock()
	at := len(p.waiting)
	for at > 0 && p.waiting[at-1].rank.After(s.rank) {
		at--
	}
	p.waiting = slices.Insert(p.waiting, at, s)
	p.grantLocked()
}

// release removes a held or a waiting slot.
func (p *slotPool) release(s *slot, succeeded bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	isReleased := func(other *slot) bool { return other == s }
	p.held = slices.DeleteFunc(p.held, isReleased)
	p.waiting = slices.DeleteFunc(p.waiting, isReleased)
	if succeeded {
		p.lanes[s.lane].grow()
	}
	p.grantLocked()
}

// overloaded records that any request, also that of a pull, has failed by an overload.
func (p *slotPool) overloaded(r *http.Request, e *Error) {
	of := laneOf(r)
	p.mu.Lock()
	defer p.mu.Unlock()
	l, held := &p.lanes[of], p.heldLocked(of)
	if held == 0 { // the responses to pulls must not stop the jobs for ever
		return
	}
	// A quota is used up. The requests that it does not count may go on, and [backoff] holds back the others.
	lasts := !e.since.IsZero() && time.Since(e.since) > lately && held == 1
	if e.RetryAfter > pauseMax || lasts {
		return
	}
	mayBeDamaged := e.Status != http.StatusTooManyRequests && l.failsAgain(r.URL.Path)
	reducing := l.paused() || held > l.slots() // the last reduction has had no effect yet
	if !mayBeDamaged && !reducing {
		l.reduce((held + 1) / 2)
		time.AfterFunc(reducedFor, p.resume)
	}
	// The lane pauses a little longer than the request, so that the request keeps its rank.
	pause := max(e.RetryAfter, pauseMin) + 10*time.Millisecond
	if !e.Demanded { // otherwise the lanes would resume in step, and the same one would always pass the limit
		pause += rand.N(pauseMin)
	}
	if until := time.Now().Add(pause); until.After(l.pausedUntil) {
		l.pausedUntil = until
		time.AfterFunc(pause, p.resume)
	}
}

// laneOf returns the lane of a request. The request of a shared download does not know the slot of its job.
func laneOf(r *http.Request) lane {
	if s, is := r.Context().Value(slotKey{}).(*slot); is {
		return s.lane
	}
	if forBlob(r) {
		return blobLane
	}
	return documentLane
}

func (p *slotPool) endPause(of lane) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.lanes[of].pausedUntil = time.Time{}
	p.grantLocked()
}

func (p *slotPool) resume() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.grantLocked()
}

func (p *slotPool) heldLocked(of lane) (n int) {
	for _, s := range p.held {
		if s.lane == of {
			n++
		}
	}
	return n
}

// grantLocked gives slots to waiting requests, first to those whose job has none.
func (p *slotPool) grantLocked() {
	for {
		at := p.nextLocked()
		if at < 0 {
			return
		}
		s := p.waiting[at]
		p.waiting = slices.Delete(p.waiting, at, at+1)
		p.held = append(p.held, s)
		s.heldSince = time.Now()
		close(s.granted)
	}
}

// nextLocked returns the position of the waiting request that gets a slot now, or -1. A download can hold its slot for
// hours. So a job without a slot may exceed [RequestsMax], and the downloads of one job take 6 of 8 slots. After a
// while, it may also exceed a reduced limit, because the 503 that has caused it may have been that of a bad object.
func (p *slotPool) nextLocked() int {
	var full, paused [lanes]bool
	var downloadsMax [lanes]int
	for of := range lanes {
		limit := p.lanes[of].slots()
		full[of] = limit < RequestsMax && p.heldLocked(of) >= limit
		paused[of] = p.lanes[of].paused()
		downloadsMax[of] = max(limit*3/4, 1)
	}
	next := -1
	for at, s := range p.waiting {
		if paused[s.lane] {
			continue
		}
		if p.isOvertakenLocked(s) {
			return at
		}
		if full[s.lane] && time.Now().Before(s.overdue) {
			continue
		}

		held, downloads := p.heldByLocked(s.job)
		if held == 0 {
			return at
		}
		fits := !s.download || downloads < downloadsMax[s.lane]
		if next < 0 && fits && !full[s.lane] && len(p.held) < RequestsMax {
			next = at
		}
	}
	return next
}

// isOvertakenLocked reports whether s waits only for long downloads of later images, although it holds back their tags.
func (p *slotPool) isOvertakenLocked(s *slot) (is bool) {
	for _, other := range p.held {
		if other.job != s.job {
			continue
		}
		if !other.rank.After(s.rank) || time.Since(other.heldSince) < crowdedMax {
			return false
		}
		is = true
	}
	return is
}

func (p *slotPool) heldByLocked(job *Job) (all, downloads int) {
	for _, s := range p.held {
		if s.job == job {
			all++
		}
		if s.job == job && s.download {
			downloads++
		}
	}
	return all, downloads
}
