package wait

import (
	"context"
	"time"
)

// A loop without work runs every lullEvery, in case the effect of its last event is late. After lullMax, it runs every
// IdleEvery (ADR 120).
const (
	lullEvery = 5 * time.Second
	lullMax   = 10 * time.Second
	IdleEvery = time.Minute
)

// UntilTick returns the time until the next multiple of period. The result is at most period, whatever the clock shows.
func UntilTick(period time.Duration) time.Duration {
	now := time.Now()
	return period - now.Sub(now.Truncate(period))
}

// Tick is like [For], but waits until the next multiple of period. So all periodic loops share one wake-up of the
// process, which costs more than the work of most loops.
func Tick(ctx context.Context, period time.Duration) bool { return For(ctx, UntilTick(period)) }

// Every calls round after one period, and then at each [Tick], until ctx ends.
func Every(ctx context.Context, period time.Duration, round func()) {
	for next := For(ctx, period); next; next = Tick(ctx, period) {
		round()
	}
}

// RestTime returns the pause of a loop that has had no work since lastWork.
func RestTime(lastWork time.Time) time.Duration {
	if time.Since(lastWork) < lullMax {
		return UntilTick(lullEvery)
	}
	return UntilTick(IdleEvery)
}

// Rest waits for wake, for [RestTime], or until ctx ends. It reports whether wake came first.
func Rest(ctx context.Context, lastWork time.Time, wake <-chan struct{}) (woken bool) {
	t := time.NewTimer(RestTime(lastWork))
	defer t.Stop()
	select {
	case <-wake:
		return true
	case <-t.C:
	case <-ctx.Done():
	}
	return false
}

// A Pacer times a periodic loop, and slows it down while nothing happens. It is for one goroutine.
type Pacer struct {
	period   time.Duration
	event    func() <-chan struct{}
	pending  <-chan struct{} // closed by an event since the last pause began; nil before the first pause
	lastWork time.Time
}

// NewPacer returns a Pacer. event must return a channel that is closed by the next event that may give the loop work.
func NewPacer(period time.Duration, event func() <-chan struct{}) *Pacer {
	return &Pacer{period: period, event: event}
}

// Next is like [Tick]. If the loop is idle, and there was no event since the last pause began, Next waits up to
// [IdleEvery]. So two rounds at the normal pace follow each event, in case its effect is late.
func (p *Pacer) Next(ctx context.Context, idle bool) bool {
	pending := p.pending
	p.pending = p.event()
	if idle && pending != nil && !Rest(ctx, p.lastWork, pending) {
		return ctx.Err() == nil
	}
	p.lastWork = time.Now()
	return Tick(ctx, p.period)
}
