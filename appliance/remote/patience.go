package remote

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"skerry.dev/skerry/appliance/wait"
)

// This file has the whole rule for waiting (I19, ADR 201): when a request fails, when it is repeated, and when a failed
// job starts again. Callers only say whether a client waits.

// A request fails after a silence. It needs no least speed, because any number of requests may share a line.
const (
	// dialMax is the timeout for connecting, and answerMax for the header of a document. Their sum is less than the
	// timeouts of clients, so there is time to try the next source.
	dialMax, answerMax = 10 * time.Second, 15 * time.Second
	// documentSilenceMax is how long a manifest, a configuration, a token or a page of a list may receive nothing.
	documentSilenceMax = 30 * time.Second
	// BlobMax is how long a registry may take to send the first byte of a blob. Registries that are caches themselves,
	// such as Nexus, fetch the whole layer first. Some discard the partial layer if the client hangs up.
	BlobMax = 10 * time.Minute
	// silenceMax is how long a blob may receive nothing after its first byte.
	silenceMax = 45 * time.Second
	// UnacknowledgedMax is how long the bytes of an upload may get no acknowledgement from TCP.
	UnacknowledgedMax = time.Minute
	// A server drips if it sends less than dripBytes in dripTime. 64 downloads on a line of 64 kbit/s get twice as much.
	dripBytes, dripTime = 16 << 10, 5 * time.Minute
)

// mayBeQueued reports whether a connection that is silent since a time gets longer than silenceMax. If other blobs have
// moved all that time, its packets may be in the deep queue of a thin line. A new connection would carry them again.
// t may be nil.
func (t *traffic) mayBeQueued(silentSince time.Time) bool {
	if t == nil || time.Since(silentSince) >= awayMax {
		return false
	}
	return t.transferred.within(gapMin) && t.transferred.since(silentSince) && !t.flowing.since(silentSince.Add(gapMin))
}

// These are the limits of the table at [Retry].
const (
	// ShortFailure is how long a request is repeated if a client waits.
	ShortFailure = 5 * time.Second
	// crowdedMax is less than the timeout of containerd.
	crowdedMax = 20 * time.Second
	awayMax    = 2 * time.Minute
	busyMax    = 15 * time.Minute
	demandsMax = 6
	// rewindsMax is how often a blob that cannot be resumed starts again at its first byte.
	rewindsMax = 8
	// tokenMax is how long the request for a token is repeated within one login.
	tokenMax = 2500 * time.Millisecond
	// An object that fails alone is repeated for objectMax. After a 500, it is probably damaged, and gets damagedMax.
	objectMax, damagedMax = 70 * time.Second, 15 * time.Second

	// retryFirst is the first pause before a request is repeated. Each pause doubles, up to retryMax for a client, and up
	// to probeEvery for a job. So a job notices a line that is up for only half a minute.
	retryFirst, retryMax, probeEvery = 250 * time.Millisecond, time.Second, 5 * time.Second
	// NotablePause is the shortest pause whose reason a command shows.
	NotablePause = 4 * time.Second
	// restartFirst is the first pause before a failed job starts again.
	restartFirst = 30 * time.Second
)

// A Retry decides whether one request is repeated after a [Temporary] failure. The first row that fits counts:
//
//	Failure                               A job repeats the request                  A client's request is repeated
//	the registry demands a pause          demandsMax times, each up to busyMax       ShortFailure
//	the host has not responded yet        ShortFailure; crowdedMax after a 5xx       ShortFailure
//	a timeout beside running downloads    while they advance, and awayMax longer     awayMax
//	429, or 503 beside other responses    while these advance, and awayMax longer    crowdedMax beside downloads
//	the line or the registry is down      awayMax after its last progress            awayMax if a blob has stalled
//	one object fails                      objectMax or damagedMax                    ShortFailure
//
// Otherwise a client gets ShortFailure. The time counts from the first failure of a series, even if another request had
// that failure. So nobody waits for a registry that is known to be away, or for a quota that is known to be spent.
//
// The zero value is for a client, unless the context belongs to a [Job].
type Retry struct {
	// Command means that the request is that of a command, for which no client waits.
	Command bool
	// Shared is for a download that a job repeats, and that clients may join. It does not wait for a line that is down.
	Shared bool
	// Waits, if not nil, is called before each pause. It replaces that of the job.
	Waits func(why error, pause time.Duration)

	series  failureSeries
	stalled bool // the last connection that brought bytes fell silent
	drip    dripMeter
	resumed time.Time // the last call of Resume
}

// A failureSeries has the failures of a request since it last made progress.
type failureSeries struct {
	first   time.Time
	pause   time.Duration // the last one, without the demands of the registry
	demands int
	// These add up pauses instead of elapsed time, because a request may wait hours for a slot.
	alone, busy time.Duration
}

// Again pauses and returns true if the request must be repeated after err.
func (r *Retry) Again(ctx context.Context, err error) bool {
	if !Temporary(err) || ctx.Err() != nil {
		return false
	}
	e, job := failureOf(err), jobOf(ctx)
	if job == nil && !r.Command {
		return r.Within(ctx, err, r.clientPatience(e))
	}
	var began time.Time // a command has a Client of its own
	if !r.Command {
		began = job.began
	}
	switch {
	case time.Until(e.Renewal) > busyMax, e.RetryAfter > busyMax:
		return false
	case e.Demanded && max(r.series.demands, e.rounds) < demandsMax:
		r.series.demands++
		r.begin()
		return r.sleep(ctx, err, e.RetryAfter)
	case e.Verdict != "":
		return false
	case e.overload, e.traffic.responded.since(began), r.Command && e.Status != 0:
		return r.whileAdvancing(ctx, err, e)
	case e.Status != 0:
		return r.Within(ctx, err, crowdedMax)
	case InThisRegistry(e.From): // the error says how to reach the registry
		return false
	}
	return r.Within(ctx, err, ShortFailure)
}

// clientPatience returns how long a failure may last while a client waits.
func (r *Retry) clientPatience(e *Error) time.Duration {
	switch {
	case e.Status == 0 && e.overload:
		return awayMax
	case e.Status == 0 && r.stalled && !r.Shared: // a direct connection of the client would outlast this outage too
		return awayMax
	case e.overload && e.ofBlob && e.traffic.transferred.within(crowdedMax):
		return crowdedMax
	}
	return ShortFailure
}

// whileAdvancing is Again for a job whose registry has responded before.
func (r *Retry) whileAdvancing(ctx context.Context, err error, e *Error) bool {
	r.begin()
	s := &r.series
	s.pause = min(max(2*s.pause, retryFirst), probeEvery)
	pause := max(s.pause, e.RetryAfter)
	most := objectMax
	switch {
	case e.overload && e.traffic.jobsTransfer(): // they may hold all connections for hours
	case e.overload:
		s.busy += pause
	case OfOneObject(e):
		pause = max(pause, s.alone) // few attempts, because each may carry the same bytes again
		s.alone += pause
		if e.Status == http.StatusInternalServerError {
			most = damagedMax
		}
	case !e.Demanded && e.probe != nil:
		pause = min(pause, probeEvery)
		defer e.probe()
	}
	if s.alone > most || s.busy > busyMax || time.Since(r.lastProgress(e))+pause > awayMax {
		return false
	}
	return r.sleep(ctx, err, pause)
}

// lastProgress returns the time from which awayMax counts. If all requests of one kind fail, as with a spent quota,
// responses to other kinds are no progress. The bytes of blobs always are.
func (r *Retry) lastProgress(e *Error) time.Time {
	if !e.since.IsZero() {
		return e.traffic.transferred.orLater(e.since)
	}
	return e.traffic.advanced.orLater(r.series.first)
}

// Resume is [Retry.Again] for a transfer that has gained so many bytes since the last call, and that continues where it
// stopped. Each byte is progress, unless the server drips.
func (r *Retry) Resume(ctx context.Context, gained int64, err error) bool {
	var took time.Duration
	if !r.resumed.IsZero() {
		took = time.Since(r.resumed)
	}
	r.resumed = time.Now()
	if drips := r.drip.add(gained, took); gained <= 0 || drips {
		return r.Again(ctx, err)
	}
	r.series, r.stalled = failureSeries{}, timedOut(err)
	if errors.Is(err, io.ErrUnexpectedEOF) { // the response may have had no length, so that nothing has broken
		return ctx.Err() == nil
	}
	return r.Again(ctx, err)
}

// Within is like [Retry.Again], but gives up if the failure would last longer than most. Outside of this file, it is
// for optional requests, and for servers that are no registries.
func (r *Retry) Within(ctx context.Context, err error, most time.Duration) bool {
	if !Temporary(err) || ctx.Err() != nil {
		return false
	}
	r.begin()
	e, s := failureOf(err), &r.series
	s.pause = min(max(2*s.pause, retryFirst), retryMax)
	first, pause := s.first, max(s.pause, e.RetryAfter)
	if !e.since.IsZero() && e.since.Before(first) {
		first = e.since
	}
	return time.Since(first)+pause <= most && r.sleep(ctx, err, pause)
}

func (r *Retry) begin() {
	if r.series.first.IsZero() {
		r.series.first = time.Now()
	}
}

// sleep reports a pause and makes it. It returns false if ctx ends first.
func (r *Retry) sleep(ctx context.Context, why error, pause time.Duration) bool {
	if job := jobOf(ctx); r.Waits == nil && job != nil {
		r.Waits = job.Waits
	}
	if r.Waits != nil {
		r.Waits(why, pause)
	}
	return wait.For(ctx, pause)
}

// SoonestFirst sorts the failures of several sources, so that a [Retry] does not wait for the slowest one.
func SoonestFirst(failures []error) {
	slices.SortStableFunc(failures, func(a, b error) int {
		return cmp.Compare(failureOf(a).RetryAfter, failureOf(b).RetryAfter)
	})
}

// Rewinds ends a download that never gets further, because its registry sends no ranges or no length. A [Retry] would
// take its bytes for progress. It is safe for concurrent use.
type Rewinds struct{ count atomic.Int64 }

// Record takes the offset and the results of [Client.Blob].
func (r *Rewinds) Record(offset, size int64, err error) {
	switch {
	case errors.As(err, new(brokenBodyError)), err == nil && size < 0 && offset == 0:
		r.count.Add(1)
	case err == nil && size >= 0:
		r.count.Store(0)
	}
}

// Check returns an error if the download from a repository must not start again.
func (r *Rewinds) Check(repository string) error {
	if r.count.Load() < rewindsMax {
		return nil
	}
	return &Error{From: repository, Err: errors.New("it cannot resume a blob, and the line breaks before the blob ends")}
}

// OfTheLine reports whether err is a [Temporary] failure that says nothing about the requested object. Asking for the
// same content in a more expensive form does not help then.
func OfTheLine(err error) bool {
	if !Temporary(err) {
		return false
	}
	e := failureOf(err)
	crowded := e.overload && e.traffic.transferred.within(crowdedMax)
	reachable := e.traffic.responded.since(time.Time{}) // a mirror may have been dead all along
	return reachable && (e.general || crowded || timedOut(err))
}

// A Restart decides when a mirror or a site starts again after a failure. The zero value is ready for the first one.
type Restart struct {
	pause time.Duration // the last one
	at    time.Time     // of the last failure
}

// After returns the pause after a run that has ended with err, which may be nil. It is the usual one, unless err is
// [Temporary]. Then it is restartFirst, and doubles up to the usual one while no byte arrives.
func (r *Restart) After(err error, usual time.Duration) time.Duration {
	if !Temporary(err) {
		*r = Restart{}
		return usual
	}
	e := failureOf(err)
	if OfTheLine(err) && e.traffic.transferred.since(r.at) {
		r.pause = 0
	}
	r.pause, r.at = min(max(2*r.pause, restartFirst), usual), time.Now()
	return min(max(r.pause, e.RetryAfter), usual)
}

// A dripMeter detects a server that sends too little to ever finish.
type dripMeter struct {
	bytes int64
	took  time.Duration
}

// add counts bytes and the time that they took. It reports whether the server drips.
func (m *dripMeter) add(bytes int64, took time.Duration) bool {
	m.bytes += bytes
	m.took += took
	if m.bytes >= dripBytes {
		*m = dripMeter{}
	}
	return m.took > dripTime
}
