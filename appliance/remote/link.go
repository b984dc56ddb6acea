package remote

import (
	"context"
	"io"
	"sync"
	"sync/atomic"
	"time"
)

// A Priority is the purpose of a download. Lower values are more urgent.
type Priority int

// These are the priorities.
const (
	ForClient Priority = iota // a client waits for the blob
	ForPush                   // a push to another zone waits for its copy here; as urgent as ForClient in open windows
	ForRepair                 // the last copy was lost or damaged
	ForImage                  // the rest of an image of which a client has read a layer
	ForMirror                 // mirrored images, which nobody has asked for yet
	uses
)

const (
	// yieldFor is how long the other priorities wait after a more urgent request.
	yieldFor = time.Second
	// burst is how much unused time a transfer may make up for.
	burst = 250 * time.Millisecond
	// pieceMin is the smallest allowance, in bytes. Otherwise slow links would spend their time waiting.
	pieceMin = 1 << 10
	// speedOver is about how much transfer time the measured speed covers.
	speedOver = time.Minute
)

// A Link limits and counts the bytes that come from one upstream registry, or into one zone. It has a rate, a monthly
// budget and time windows, and lets urgent downloads go first. It is safe for concurrent use. Without limits, reading
// takes no lock.
type Link struct {
	bound atomic.Bool  // whether it has limits
	fresh atomic.Int64 // bytes that were read and are not in the counts below yet

	mu     sync.Mutex // guards the fields below
	limits Limits
	free   time.Time        // when the rate allows more bytes
	asked  [uses]time.Time  // the last request for bytes, by priority
	clock  func() time.Time // the time of the registry; nil means that of the machine
	date   time.Time        // the last reading of clock
	month  Month            // of date
	here   Usage            // bytes that this node received
	others Usage            // bytes that other nodes received
	back   clockStepBack    // the step into month; zero if it has moved no bytes
	bodies int              // how many bodies are open
	since  time.Time        // when the counts were last updated, by the clock of the machine
	busy   time.Duration    // how long bodies were open recently
	came   int64            // bytes that came in that time
}

// UseClock sets the clock that decides the month. The link takes a step back as a sign that the clock was
// ahead. The caller must call UseClock before the link counts bytes.
func (l *Link) UseClock(now func() time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.clock = now
}

// Limit sets the limits. They also apply to transfers that are running.
func (l *Link) Limit(to Limits) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.limits = to
	l.bound.Store(to.bound())
}

// Strains reports whether a blob of this size takes much of what the limits of the link allow. That is a second at its
// rate, or 1 MiB. With a budget, it is anything larger than a usual configuration.
func (l *Link) Strains(size int64) bool {
	const largeBytes, configBytes = 1 << 20, 16 << 10
	if !l.bound.Load() || size < configBytes {
		return false
	}
	s := l.State()
	takesASecond := s.Rate > 0 && size >= s.Rate
	return s.Monthly > 0 || takesASecond || size >= largeBytes
}

// Refuses returns why nothing may be fetched now, not even for clients: [ErrSpent], [ErrClosed], or nil.
func (l *Link) Refuses() error {
	if !l.bound.Load() {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	l.settleLocked(now)
	switch {
	case l.limits.Strict && l.spentLocked():
		return ErrSpent
	case l.limits.Closed && !l.limits.at(now).open:
		return ErrClosed
	}
	return nil
}

// Wait returns how long nothing may be fetched with a priority. 0 means that it may be fetched now.
func (l *Link) Wait(use Priority) time.Duration {
	if !l.bound.Load() {
		return 0
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	l.settleLocked(now)
	return l.waitLocked(now, use)
}

// waitLocked is like Wait. It never stops a client, because [Link.Refuses] was asked before the transfer began.
func (l *Link) waitLocked(now time.Time, use Priority) time.Duration {
	if use == ForClient || use == ForPush && l.limits.Pushes {
		return 0
	}
	if d := l.opensLocked(now); d > 0 {
		return d
	}
	if use == ForPush {
		return 0
	}
	for _, at := range l.asked[:use] {
		if since := now.Sub(at); since < yieldFor {
			return yieldFor - since
		}
	}
	return 0
}

// opensLocked returns the time until the link is open for more than clients. 0 means that it is open.
func (l *Link) opensLocked(now time.Time) time.Duration {
	if l.spentLocked() {
		return l.month.end().Sub(l.date)
	}
	if !l.limits.at(now).open {
		return l.limits.opens(now)
	}
	return 0
}

// spentLocked reports whether the monthly budget is used up.
func (l *Link) spentLocked() bool { return l.limits.Monthly > 0 && l.usedLocked() >= l.limits.Monthly }

// usedLocked returns the bytes that count against the budget. If the machine shows an earlier month than the registry,
// either of them can be right, so both months count.
func (l *Link) usedLocked() int64 {
	used := l.here[l.month] + l.others[l.month]
	if shown := MonthOf(l.since); shown < l.month {
		used += l.here[shown] + l.others[shown]
	}
	return used
}

// allow returns how many of n bytes may come now, and reserves the time for them. If none may come, it returns when to
// ask again.
func (l *Link) allow(n int, use Priority) (allowed int, wait time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	l.settleLocked(now)
	l.asked[use] = now
	if wait := l.waitLocked(now, use); wait > 0 {
		return 0, wait
	}
	rate := l.limits.part(now)
	if rate == 0 {
		return n, 0
	}
	if now.Before(l.free) {
		return 0, l.free.Sub(now)
	}
	n = min(n, max(int(rate/4), pieceMin))
	if least := now.Add(-burst); l.free.Before(least) {
		l.free = least
	}
	l.free = l.free.Add(transferTime(int64(n), rate))
	return n, 0
}

// giveBack releases the time that was reserved for n bytes.
func (l *Link) giveBack(n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if rate := l.limits.part(time.Now()); rate > 0 {
		l.free = l.free.Add(-transferTime(int64(n), rate))
	}
}

// transferTime returns how long n bytes take at a rate.
func transferTime(n, rate int64) time.Duration {
	return time.Duration(float64(n) / float64(rate) * float64(time.Second))
}

// settleLocked adds the fresh bytes to the count of the current month.
func (l *Link) settleLocked(now time.Time) {
	date := now
	if l.clock != nil {
		date = l.clock()
	}
	if m := MonthOf(date); l.month != m {
		jumped := date.Sub(l.date) > now.Sub(l.since)+time.Minute
		if jumped && m == l.back.from && now.Sub(l.back.at) < undoFor {
			l.back.undo(l.here)
		}
		l.month, l.back = m, clockStepBack{}
		l.refileLocked(now)
	}
	l.date = date
	n := l.fresh.Swap(0)
	l.here[l.month] += n
	if l.bodies > 0 { // otherwise it is unknown how long the bytes took
		l.came += n
		l.busy += now.Sub(l.since)
	}
	l.since = now
	if l.busy > speedOver {
		l.busy, l.came = l.busy/2, l.came/2
	}
}

// refileLocked moves the bytes of later months into the current month, and remembers how to undo that.
func (l *Link) refileLocked(now time.Time) {
	for month, n := range l.here {
		if n > 0 && month > max(l.month, l.back.from) {
			l.back = clockStepBack{from: month, to: l.month, had: l.here[l.month], at: now}
		}
	}
	l.here = l.here.AsOf(l.month)
}

// addOpenBodies changes the number of open bodies.
func (l *Link) addOpenBodies(bodies int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.settleLocked(time.Now())
	l.bodies += bodies
}

// Here returns how many bytes came to this node.
func (l *Link) Here() Usage {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.settleLocked(time.Now())
	return l.here.AsOf(l.month)
}

// Recall adds before, the bytes that this node received before its start. It also sets the bytes that the other nodes
// received. The caller must not change others afterwards.
func (l *Link) Recall(before, others Usage) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.settleLocked(time.Now())
	for month, n := range before {
		l.here[month] += n
	}
	l.refileLocked(l.since)
	l.others = others
}

// A State is the state of a [Link].
type State struct {
	Rate     int64         // the current rate limit in bytes per second; 0 means none
	Speed    int64         // the measured speed in bytes per second; 0 if unknown
	Used     int64         // the bytes of this month so far
	Monthly  int64         // the monthly budget in bytes; 0 means none
	Forecast int64         // the extrapolated bytes of the whole month
	Opens    time.Duration // the time until the link is open for more than clients; 0 if it is open
}

// State returns the state of the link.
func (l *Link) State() State {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	l.settleLocked(now)
	used := l.usedLocked()
	return State{
		Rate: l.limits.at(now).rate, Speed: l.speedLocked(), Used: used, Monthly: l.limits.Monthly,
		Forecast: l.month.forecast(used, l.date), Opens: l.opensLocked(now),
	}
}

// speedLocked returns the measured speed in bytes per second, or 0 if too little came to measure it.
func (l *Link) speedLocked() int64 {
	if l.busy < time.Second {
		return 0
	}
	return int64(float64(l.came) / l.busy.Seconds())
}

// Under returns the state of the link for [Takes], with other limits.
func (l *Link) Under(limits Limits) LinkState {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.settleLocked(time.Now())
	return LinkState{Limits: limits, Speed: l.speedLocked(), Used: l.usedLocked()}
}

// Count returns body, and counts what is read from it. The caller must close it.
func (l *Link) Count(body io.ReadCloser) io.ReadCloser {
	l.addOpenBodies(1)
	return &countingBody{ReadCloser: body, link: l}
}

// countingBody is a body whose bytes a link counts.
type countingBody struct {
	io.ReadCloser
	link   *Link
	closed atomic.Bool
}

// Read implements [io.Reader].
func (c *countingBody) Read(p []byte) (int, error) {
	n, err := c.ReadCloser.Read(p)
	c.link.fresh.Add(int64(n))
	return n, err
}

// Close implements [io.Closer].
func (c *countingBody) Close() error {
	if !c.closed.Swap(true) {
		c.link.addOpenBodies(-1)
	}
	return c.ReadCloser.Close()
}

// Add counts n bytes, without waiting.
func (l *Link) Add(n int64) { l.fresh.Add(n) }

// Take counts n bytes that came for a client. It waits until the link has room for them, or until ctx ends.
func (l *Link) Take(ctx context.Context, n int) error {
	l.fresh.Add(int64(n))
	return l.await(ctx, n)
}

// await is like Take, for bytes that are counted already.
func (l *Link) await(ctx context.Context, n int) error {
	for n > 0 && l.bound.Load() {
		some, wait := l.allow(n, ForClient)
		n -= some
		if some > 0 {
			continue
		}
		t := time.NewTimer(wait)
		select {
		case <-ctx.Done():
			t.Stop()
			return ctx.Err()
		case <-t.C:
		}
	}
	return nil
}

// Pace returns a body that is read as the link allows. If body is [Paced] already, both links limit it.
func (l *Link) Pace(body io.ReadCloser) *Paced { return &Paced{ReadCloser: body, link: l} }

// A Paced body is read as its [Link] allows. Its reader must call Allow before each Read. It is not safe for concurrent
// use.
type Paced struct {
	io.ReadCloser
	link    *Link
	allowed int // the bytes that Read may return; 0 if the link has no limits
}

// Allow returns how many of n bytes may be read now with the [Priority] use. If none may be read, it returns when to
// ask again.
func (p *Paced) Allow(n, use int) (allowed int, wait time.Duration) {
	before, is := p.ReadCloser.(*Paced)
	if is {
		if n, wait = before.Allow(n, use); n == 0 {
			return 0, wait
		}
	}
	if !p.link.bound.Load() {
		return n, 0
	}
	if p.allowed, wait = p.link.allow(n, Priority(use)); p.allowed == 0 && is {
		before.unused(0)
	}
	return p.allowed, wait
}

// unused releases the allowance beyond the n bytes that were read.
func (p *Paced) unused(n int) {
	if p.allowed > n {
		p.link.giveBack(p.allowed - n)
	}
	p.allowed = 0
}

// Read implements [io.Reader]. b must not be longer than Allow has returned.
func (p *Paced) Read(b []byte) (int, error) {
	n, err := p.ReadCloser.Read(b)
	p.unused(n)
	return n, err
}
