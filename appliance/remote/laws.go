package remote

import (
	"context"
	"math/rand/v2"
	"net/http"
	"time"

	"skerry.dev/skerry/appliance/times"
)

// This file decides how long anybody waits for another registry (I19, ADR 201). Other files only record and obey.
//
// A job repeats a request until the job itself has gained nothing for two minutes. It waits only once for the same
// failure. test/lines checks five laws:
//
//  1. A job finishes if it can: from 64 kbit/s, at one request a second, with two connections, and through failures
//     shorter than two minutes. See [failure.isOver] and [failure.nextPause].
//  2. It ends if it cannot: within three minutes of its last gain, whatever other clients do. Dead storage costs at
//     most five minutes, for any list. See [failure.idleSince], [kindState.isDown] and [streak.verdict].
//  3. A bad object costs only its images. It delays others once, by at most four minutes, and pauses without a slot.
//     See [failure.blamesObject] and [failure.patience].
//  4. Success means complete. If a failed source may have attachments, the job names it. See [ErrUnsure].
//  5. It heals. Mirrors and sites are complete within eight minutes after the fault. See [Restart].
//
// These are the only exceptions:
//
//	no response yet                         ShortFailure; crowdedMax after a 5xx
//	500 for one object                      damagedMax
//	Retry-After                             demandsMax pauses, each up to busyMax
//	the first byte of a blob                BlobMax, once
//	429 while other clients are served      busyMax
//	running downloads keep everybody out    until they end
//	many bad objects                        their attempts add up while a limit or an outage leaves few slots
//	dead storage behind a rate limit        also the time for the manifests of streakMax/2 images
//
// A pull has shorter limits, see [Retry.clientPatience].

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

// A failed request is repeated for one of these times.
const (
	// ShortFailure is how long a request is repeated if a client waits.
	ShortFailure = 5 * time.Second
	damagedMax   = 15 * time.Second
	crowdedMax   = 20 * time.Second // less than the timeout of containerd
	awayMax      = 2 * time.Minute
	busyMax      = 15 * time.Minute
)

// All pauses double from one of these steps to a later one: those of requests, hosts, slots and jobs.
const (
	pauseMin   = 250 * time.Millisecond
	pauseShort = time.Second
	// NotablePause is the shortest pause whose reason a command shows. A job asks a failing host this often, so it
	// notices a line that is up for only half a minute.
	NotablePause = 4 * time.Second
	pauseLong    = 30 * time.Second
	pauseMax     = time.Minute
)

const (
	demandsMax = 6
	// attemptsMin is how often a request is sent, even if its attempts or the wait for a slot use up its time.
	attemptsMin = 3
	// rejectionsMin is more than a rate limit rejects one request in a row.
	rejectionsMin = 16
	// rewindsMax is how often a blob that cannot be resumed starts again at its first byte.
	rewindsMax = 8
	// deadMin is how many objects must fail in a row, so that they are more than those of a few damaged images.
	deadMin = 2 * RequestsMax
	// streakMax is how many images of a list may fail in a row while their storage seems dead.
	streakMax = 4 * ImagesMax
)

// A failure is the last error of a job's request at one source, with what came before.
type failure struct {
	*Error
	*series
	ledger      *ledger
	inJob       bool // otherwise the request is that of a command without a Job, such as a load
	responded   bool // the source is known to exist
	inherited   bool // the error is that of a request before the job began
	dispensable bool // see [Round]
}

// judge returns the pause after which the request is repeated. It first applies the exceptions. Then the request is
// given up when one of two clocks reaches its patience:
//
//	idle      the time since the job's last gain; it ends an outage
//	blamed    the time in which this object has failed by itself; it ends a bad object beside long downloads
func (f failure) judge(ctx context.Context) (pause time.Duration, again bool) {
	patience := f.patience()
	mayDemand := f.Demanded && !f.dispensable && max(f.demands, f.rounds) < demandsMax
	switch {
	case time.Until(f.Renewal) > busyMax, f.RetryAfter > busyMax:
		return 0, false
	case f.Verdict != "": // the registry works, but has not scanned the image yet
		return f.obey(f.RetryAfter), mayDemand
	case f.mayBeCrowdedOut():
		f.account(ctx)
		return f.nextPause(awayMax), true
	case patience == 0, f.hasHung():
		f.ledger.giveUp(f.Error, f.began)
		return 0, false
	case mayDemand && patience >= awayMax:
		return f.obey(f.RetryAfter), true
	case !f.responded && f.needsOwnAttempt():
		return f.doubled(NotablePause), true
	case !f.responded && f.Status != 0:
		return f.within(f.Error, crowdedMax)
	case !f.responded && InThisRegistry(f.From): // the error says how to reach the registry
		return 0, false
	case !f.responded:
		return f.within(f.Error, ShortFailure)
	}

	f.account(ctx)
	pause = f.nextPause(patience)
	if f.isOver(patience, pause) {
		f.giveUp()
		return 0, false
	}
	if f.blamesObject() {
		f.blamed += pause
	}
	return pause, true
}

// mayBeCrowdedOut reports whether a request has had too few attempts. Under a rate limit that responds with 503, some
// bad objects can take all turns, and their good neighbours look the same.
func (f failure) mayBeCrowdedOut() bool {
	if !f.ledger.limited.ever() || !f.mayBeLimit() || !OfOneObject(f.Error) || f.seemsBad() {
		return false
	}
	kind, lost := f.ledger.stateOf(f.subject)
	return !lost && len(kind.objects) < deadMin/2
}

// needsOwnAttempt reports whether the job must see for itself that a source still fails, because the user may just have
// repaired it. After a timeout, that would delay each job of a site that never reaches its origin.
func (f failure) needsOwnAttempt() bool { return f.inherited && !f.Demanded && !timedOut(f.Error) }

// giveUp records that the job has waited in vain.
func (f failure) giveUp() {
	f.ledger.giveUp(f.Error, f.began)
	if OfOneObject(f.Error) && time.Since(f.lastGain()) >= awayMax {
		f.ledger.movedOn.set()
	}
	if f.dispensable { // [backoff] still holds its requests back, but without a delay
		f.traffic.slots.endPause(documentLane)
	}
}

// account excuses the time in which the request had no chance, and charges that of a repeated attempt.
func (f failure) account(ctx context.Context) {
	if OfOneObject(f.Error) {
		f.ledger.recordReached(f.From)
	}

	// While the request had no slot, the registry may have worked.
	queued := f.inJob && f.general && !f.Demanded && f.queued > silenceMax
	switch {
	case time.Since(f.began) > crowdedMax && f.traffic.isFull(ctx):
		f.excused, f.blamed = time.Now(), 0
	case queued && time.Since(f.lastGain()) < busyMax:
		f.excused = f.sent
	case f.Status == http.StatusServiceUnavailable && f.othersPassed():
		f.blamed = 0
	case f.attempts == 1, f.queued < 0, !f.blamesObject(): // a paused request repeats an earlier error
	case f.Status != 0, f.wastesSlot():
		f.blamed += min(time.Since(f.sent), pauseLong)
	}
}

// othersPassed reports whether the job's other requests have succeeded since the previous attempt, as they do under a
// limit on requests. For a blob, only blobs count.
func (f failure) othersPassed() bool {
	if f.lane == blobLane {
		kind, _ := f.ledger.stateOf(f.subject)
		return kind.served.After(f.previous)
	}
	return f.ledger.served.since(f.previous)
}

// patience returns how long the job waits for this failure. It is 0 if the job has already waited in vain.
func (f failure) patience() time.Duration {
	kind, lost := f.ledger.stateOf(f.subject)
	switch {
	case lost && OfOneObject(f.Error):
		return 0
	case kind.explains(f.Error) && (kind.confirmed || f.began.Before(kind.downAt)):
		return 0
	case kind.explains(f.Error): // a good object after some bad ones may have met a rate limit
		return damagedMax
	case f.isDamage():
		return damagedMax
	case f.mayBeLimit(): // after the end of another failure, one attempt may not be enough
		return awayMax + damagedMax
	}
	return awayMax
}

// mayBeLimit reports whether the request was rejected as a limit on requests does it: at once, and before its body.
func (f failure) mayBeLimit() bool {
	if !mayBeRateLimit(f.Error) || f.Demanded || f.isSlow() {
		return false
	}
	return f.inJob || f.overload || f.general
}

// seemsBad reports whether the failures are those of the object, and more than bad luck with a limit or a line.
func (f failure) seemsBad() bool {
	unlucky := mayBeRateLimit(f.Error) && f.rejections < rejectionsMin
	return f.ofObject[f.Status].count >= attemptsMin && OfOneObject(f.Error) && !unlucky
}

func (f failure) isDamage() bool {
	return f.Status == http.StatusInternalServerError && OfOneObject(f.Error) && !f.Demanded
}

// isOver reports whether the request is given up. The last attempt must have begun after the end of the patience, so
// that each shorter failure was over.
func (f failure) isOver(patience, pause time.Duration) bool {
	switch {
	case f.mayBeLimit() && f.rejections < attemptsMin: // the failure before these may be over
		return false
	case f.isDamage() && f.ofObject[f.Status].count < attemptsMin:
		return false
	case f.blamesObject() && f.seemsBad() && f.blamed >= patience:
		return true
	case f.isDamage(): // the time of an earlier outage does not count
		patience = awayMax
	}

	if f.attempts < attemptsMin && !f.Demanded {
		return false
	}

	since := f.idleSince()
	if f.sent.Sub(since) >= patience {
		return true
	}
	// The job has waited in vain for another object, and has moved on. What it gains there must not renew this wait.
	failingSince := times.Later(f.ofObject[f.Status].first, f.excused)
	if f.seemsBad() && !f.Demanded && f.ledger.movedOn.since(failingSince.Add(awayMax)) {
		return true
	}
	return time.Since(since)+pause > min(patience, awayMax)+pauseMax
}

// lastGain returns the last gain since the first failure, or else the time of that. Documents do not count for a blob,
// because they also come while the storage is dead.
func (f failure) lastGain() time.Time {
	moved := f.ledger.moved.orLater(f.began)
	if f.inJob && f.lane == blobLane && f.seemsBad() {
		return moved
	}
	return f.ledger.served.orLater(moved)
}

// idleSince returns the time from which the patience counts.
func (f failure) idleSince() time.Time {
	gained := f.lastGain()
	since := times.Later(gained, f.excused)
	if !f.Demanded {
		since = times.Later(since, f.obeyedUntil)
	}
	if OfOneObject(f.Error) { // before, the request may only have met a limit
		since = times.Later(since, f.ofObject[f.Status].first)
	} else { // this failure would end the job, so the time of bad objects does not count
		since = times.Later(since, f.ledger.lastReached(f.From))
	}

	// Short outages do not add up if the host has responded between them, even if only with a redirect or a 429.
	if notConnected(f.Err) && time.Since(gained) < busyMax {
		host, _ := f.ledger.stateOf(f.subject)
		since = times.Later(since, host.served)
	}

	// A 429 blames no object, so other clients may have used up the rate.
	if Throttled(f.Error) && !f.dispensable && time.Since(gained) < busyMax {
		ofAll, _ := f.traffic.ledger.stateOf(f.subject)
		since = f.traffic.transferred.orLater(times.Later(since, ofAll.served))
	}
	return since
}

// blamesObject reports whether the next pause counts even if the job gains something else. Otherwise a bad object would
// hold back the tags of later images until their longest download has ended.
func (f failure) blamesObject() bool {
	switch {
	case !OfOneObject(f.Error), Throttled(f.Error):
		return false
	case !f.overload && !f.mayBeLimit(), brokeOff(f.Error):
		return true
	}
	// It may be a limit. [traffic.isFull] detects one on downloads, and [failure.othersPassed] one on requests.
	return f.inJob && f.Status != 0
}

// nextPause returns the pause before the next attempt.
func (f failure) nextPause(patience time.Duration) time.Duration {
	pause := f.doubled(NotablePause)
	switch {
	case f.Demanded:
		return max(pause, f.RetryAfter)
	case Throttled(f.Error):
		return max(pause, min(f.RetryAfter, pauseLong/2))
	case f.mayBeLimit():
		if pause == NotablePause && f.attempts%2 == 0 { // at a steady pace, another client could always come first
			return pauseShort + rand.N(pauseShort)
		}
		return pause
	case f.blamesObject(): // few attempts, because each may carry the same bytes again
		pause = min(f.blamed, pauseLong, patience-f.blamed)
	}

	left := patience - time.Since(f.idleSince())
	return max(min(pause, left), pauseMin)
}

// isDown reports whether all requests of a kind seem to fail, and not only some objects. One lookup is enough, because
// an image has several, one after the other.
func (k kindState) isDown(e *Error) bool {
	several := len(k.objects) > 1 || e.subject.lookup
	return several && (e.sent.Sub(k.failingSince) >= awayMax || e.hasHung())
}

// explains reports whether e is the failure because of which the kind is down.
func (k kindState) explains(e *Error) bool {
	if k.downAt.IsZero() || e.general != k.last.general {
		return false
	}
	return e.general || e.Status == k.last.Status
}

// isDead reports whether requests of the kind are not even sent, because single attempts have also cost too much.
func (k kindState) isDead() bool {
	if k.wasted < pauseMax || time.Since(k.failedAt) >= awayMax {
		return false
	}
	return len(k.objects) >= deadMin || k.last.subject.lookup
}

// firstByteMax returns how long a blob of this kind may take to begin.
func (k kindState) firstByteMax() time.Duration {
	maySucceed := k.beginsLate && k.downAt.IsZero()
	if k.hung && !maySucceed {
		return silenceMax
	}
	return BlobMax
}

// wastesSlot reports whether an object has failed slowly. A timeout of a document is rather the fault of the line.
func (e *Error) wastesSlot() bool {
	if e.general {
		return false
	}
	if e.Status == 0 {
		return timedOut(e) && time.Since(e.sent) >= silenceMax
	}
	return e.isSlow()
}

func (e *Error) hasHung() bool { return timedOut(e) && time.Since(e.sent) >= BlobMax }

// isSlow reports whether a failed attempt has taken so long that further ones would delay the job.
func (e *Error) isSlow() bool {
	if e.overload { // the response may have waited in the queue of a thin line
		return time.Since(e.sent) >= pauseLong
	}
	return time.Since(e.sent) > dialMax
}

// verdict decides about images that have failed in a row, each for another object of a kind that is down. The rest of
// their list would only spend the quota of manifests. Other lists of the job get a chance while there is time.
func (s *streak) verdict() (endsList, endsJob bool) {
	return len(s.objects) >= streakMax, len(s.objects) >= streakMax/2 && time.Since(s.began) >= 2*awayMax
}

// clientPatience returns how long a failure may last while a client waits.
func (r *Retry) clientPatience(e *Error) time.Duration {
	switch {
	case e.hasHung():
		return 0
	case e.Status == 0 && e.overload:
		return awayMax
	case e.Status == 0 && r.stalled && r.Shared == nil: // a direct connection of the client would outlast this outage too
		return awayMax
	case e.overload && e.lane == blobLane && e.traffic.transferred.within(crowdedMax):
		return crowdedMax
	}
	return ShortFailure
}

// within is the rule for a client. The time counts from the first failure in a row, even if another request had that
// failure. So no client waits for a registry that is known to be away, or for a quota that is known to be spent.
func (s *series) within(e *Error, most time.Duration) (pause time.Duration, again bool) {
	first := s.failed
	if !e.since.IsZero() && e.since.Before(first) {
		first = e.since
	}
	pause = max(s.doubled(pauseShort), e.RetryAfter)
	return pause, time.Since(first)+pause <= most
}

// A Restart decides when a mirror or a site starts again after a failure. The zero value is ready for the first one.
type Restart struct {
	pause time.Duration // the last one
	at    time.Time     // of the last failure
}

// After returns the pause after a run that has ended with err, which may be nil. It is the usual one, unless err is
// [Temporary]. Then it is pauseLong, and doubles up to the usual one while no byte arrives.
func (r *Restart) After(err error, usual time.Duration) time.Duration {
	if !Temporary(err) {
		*r = Restart{}
		return usual
	}

	e := failureOf(err)
	if OfTheLine(err) && e.traffic.transferred.since(r.at) {
		r.pause = 0
	}
	r.pause, r.at = min(max(2*r.pause, pauseLong), usual), time.Now()
	return min(max(r.pause, e.RetryAfter), usual)
}

// Failed reports whether the next run is [Job.Restarted].
func (r *Restart) Failed() bool { return r.pause > 0 }
