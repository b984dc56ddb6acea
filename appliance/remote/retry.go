package remote

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/times"
	"skerry.dev/skerry/appliance/wait"
)

// A Retry repeats one request after [Temporary] failures, for as long as laws.go says. The zero value is for a client,
// unless the context belongs to a [Job].
type Retry struct {
	// Command means that the request is that of a command, for which no client waits.
	Command bool
	// Shared, if not nil, is the download of a job that this Retry resumes.
	Shared *Shared
	// Waits, if not nil, is called before each pause. It replaces that of the job.
	Waits func(why error, pause time.Duration)

	began    time.Time
	bySource map[string]*series // since the request last made progress
	stalled  bool               // the last connection that brought bytes fell silent
	drip     dripMeter
	woke     time.Time // the end of the last pause
	resumed  time.Time // the last call of Resume
}

// A Round is the error of an attempt that names the failures to wait for, usually those of several sources.
type Round struct {
	Err      error   // the result for the caller
	Failures []error // the attempt is repeated while one of them is worth waiting for
	// Dispensable means that the job can go on without these sources. It then makes no exceptions for them.
	Dispensable bool
}

// Error implements error. It names each source, because a dead mirror must not hide what is wrong at its origin.
func (r *Round) Error() string {
	texts := []string{r.Err.Error()}
	for _, err := range r.Failures {
		if !strings.Contains(texts[0], err.Error()) {
			texts = append(texts, err.Error())
		}
	}
	return strings.Join(texts, "; ")
}

// Unwrap returns the result.
func (r *Round) Unwrap() error { return r.Err }

// roundOf returns the Round in err, or else a Round with only err.
func roundOf(err error) *Round {
	if r, is := errors.AsType[*Round](err); is {
		return r
	}
	return &Round{Err: err, Failures: []error{err}}
}

// Do calls attempt until it succeeds or is given up, and returns its last error. attempt must free its slot.
func (r *Retry) Do(ctx context.Context, attempt func() error) error {
	return r.Transfer(ctx, func() (int64, error) { return 0, attempt() })
}

// Transfer is [Retry.Do] for a transfer that continues where it stopped. attempt returns how many bytes it has gained.
// This is the only loop that repeats the request of a job.
func (r *Retry) Transfer(ctx context.Context, attempt func() (gained int64, err error)) error {
	r.began, r.woke = time.Now(), time.Now()
	for {
		gained, err := attempt()
		if err == nil {
			r.recordSuccess(ctx)
			return nil
		}
		if !r.Resume(ctx, gained, err) {
			return err
		}
	}
}

// recordSuccess notes that a job is under a limit that responds with 503.
func (r *Retry) recordSuccess(ctx context.Context) {
	for _, s := range r.bySource {
		if l := jobLedger(ctx); l != nil && s.ofObject[http.StatusServiceUnavailable].count > 0 {
			l.limited.set()
		}
	}
}

// Resume is one step of [Retry.Transfer], for the download that pulls share. It pauses, and returns true if the
// transfer must continue after err. Each gained byte is progress, unless the server drips.
func (r *Retry) Resume(ctx context.Context, gained int64, err error) bool {
	var took time.Duration
	if !r.resumed.IsZero() {
		took = time.Since(r.resumed)
	}
	r.resumed = time.Now()

	if drips := r.drip.add(gained, took); gained <= 0 || drips {
		leftToJob := r.Shared.isOnlyOfJob() || sharedOf(ctx).isOnlyOfJob()
		return !leftToJob && r.again(ctx, roundOf(err))
	}

	r.began, r.bySource, r.stalled = time.Now(), nil, timedOut(err)
	// The response may have had no length, so that nothing has broken.
	if errors.Is(err, io.ErrUnexpectedEOF) && !errors.As(err, new(Lasting)) {
		return ctx.Err() == nil
	}
	return r.again(ctx, roundOf(err))
}

// again judges each failure of a round. If one is worth waiting for, it makes the shortest pause and returns true.
func (r *Retry) again(ctx context.Context, round *Round) bool {
	var why error
	var shortest time.Duration
	for _, err := range round.Failures {
		if !Temporary(err) || ctx.Err() != nil {
			continue
		}

		e := failureOf(err)
		pause, again := r.judge(ctx, e, round.Dispensable)
		if !again {
			continue
		}
		if pause < e.RetryAfter && e.probe != nil {
			defer e.probe()
		}
		if why == nil || pause < shortest {
			why, shortest = err, pause
		}
	}
	return why != nil && r.sleep(ctx, why, shortest)
}

// judge collects what the laws need to know about a failure.
func (r *Retry) judge(ctx context.Context, e *Error, dispensable bool) (pause time.Duration, again bool) {
	s, job := r.record(e), jobOf(ctx)
	if job == nil && !r.Command {
		return s.within(e, r.clientPatience(e))
	}

	f := failure{Error: e, series: s, ledger: e.traffic.ledgerOf(ctx), inJob: job != nil, dispensable: dispensable}
	switch {
	case e.overload:
		f.responded = true
	case r.Command: // it has a Client of its own
		f.responded = e.Status != 0 || e.traffic.responded.ever()
	case job.Restarted && !dispensable:
		f.responded = e.traffic.responded.ever()
	default:
		f.responded = e.traffic.responded.since(job.began)
		f.inherited = e.probe != nil && e.sent.Before(job.began) && time.Since(s.failed) < crowdedMax
	}
	if dispensable { // the pause of the source's slots counts too
		s.began = r.began
	}
	return f.judge(ctx)
}

// Within pauses and returns true if a request must be repeated after err, unless the failure would last longer than
// most. It is for optional requests, and for servers that are no registries.
func (r *Retry) Within(ctx context.Context, err error, most time.Duration) bool {
	if !Temporary(err) || ctx.Err() != nil {
		return false
	}

	e := failureOf(err)
	pause, again := r.record(e).within(e, most)
	return again && r.sleep(ctx, err, pause)
}

// record counts a failure, and returns the series of its source.
func (r *Retry) record(e *Error) *series {
	if r.bySource == nil {
		r.bySource = map[string]*series{}
	}

	s := r.bySource[e.From]
	if s == nil {
		s = &series{began: times.Later(r.began, e.sent), failed: time.Now(), ofObject: map[int]symptom{}}
		r.bySource[e.From] = s
	}
	s.add(e, r.woke)
	return s
}

// sleep reports a pause and makes it. It returns false if ctx ends first.
func (r *Retry) sleep(ctx context.Context, why error, pause time.Duration) bool {
	if job := jobOf(ctx); r.Waits == nil && job != nil {
		r.Waits = job.Waits
	}
	if r.Waits != nil {
		r.Waits(why, pause)
	}
	r.woke = time.Now().Add(pause)
	return wait.For(ctx, pause)
}

// A series has the failures of one request at one source.
type series struct {
	began, failed  time.Time // the start and the end of the first failed attempt
	attempts       int
	rejections     int             // how many of the last attempts have got 429 or 503
	ofObject       map[int]symptom // the failures that concern only the object, by their status
	previous, last time.Time       // the last two failures
	demands        int             // how many pauses the source has demanded
	obeyedUntil    time.Time       // the end of the last of them
	excused        time.Time       // when the source was last full
	queued         time.Duration   // how long the last attempt has waited for its slot
	blamed         time.Duration   // see [failure.blamesObject]
}

type symptom struct {
	first time.Time
	count int
}

// add counts the failure of an attempt that was ready at a time.
func (s *series) add(e *Error, ready time.Time) {
	s.attempts++
	s.previous, s.last = s.last, time.Now()
	s.queued = e.sent.Sub(ready)

	if mayBeRateLimit(e) {
		s.rejections++
	} else {
		s.rejections = 0
	}

	if OfOneObject(e) {
		was := s.ofObject[e.Status]
		s.ofObject[e.Status] = symptom{first: cmp.Or(was.first, e.sent), count: was.count + 1}
	}
}

// doubled returns a pause that doubles with each attempt.
func (s *series) doubled(most time.Duration) time.Duration {
	const doublingsMax = 8 // prevents an overflow
	return min(pauseMin<<min(s.attempts-1, doublingsMax), most)
}

// obey records a pause that the source has demanded, and returns it.
func (s *series) obey(pause time.Duration) time.Duration {
	s.demands++
	s.obeyedUntil = time.Now().Add(pause)
	return pause
}
