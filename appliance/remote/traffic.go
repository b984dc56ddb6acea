package remote

import (
	"cmp"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"skerry.dev/skerry/appliance/oci/naming"
)

// lately is how long after their last progress other requests count as advancing. TLS delivers 16 KiB at once, which
// takes seconds on a thin line. It is less than dialMax, so the timeouts of an outage do not look like an overload.
const lately = 8 * time.Second

// gapMin is how long no blob must move, so that the line may have been down. Connections often deliver in bursts.
const gapMin = 20 * time.Second

// A traffic has the slots and the progress of all requests to one registry. It is safe for concurrent use.
type traffic struct {
	fullness
	slots  slotPool
	ledger *ledger // knows what has worked for anybody; a command without a job uses it as its own

	responded   moment // any response that is no temporary failure, also that of a login
	advanced    moment // such a response about an object, or any of its bytes
	transferred moment // bytes of a blob
	flowing     moment // the first such bytes after a gap
	quota       moment // a response that announces or enforces a quota

	awaited sync.Map // by *timedBody, when the downloads were sent that wait for their first byte
}

func newTraffic() *traffic { return &traffic{ledger: newLedger()} }

// trafficOf returns the traffic of a registry, given as its host or as one of its repositories.
func (c *Client) trafficOf(repository string) *traffic {
	host, _, _ := strings.Cut(repository, "/")
	host = naming.Host(host)
	if known, is := c.traffic.Get(host); is {
		return known
	}
	fresh := newTraffic()
	known, _, _ := c.traffic.PeekOrAdd(host, fresh)
	return cmp.Or(known, fresh)
}

// recordResponse records a response that is no temporary failure. A redirect, a challenge and the start of an upload
// are no progress, because a request that always fails gets them again at each attempt.
func (t *traffic) recordResponse(r *http.Request, status int) {
	t.responded.set()
	own, kind := t.ledgerOf(r.Context()), subjectOf(r).kind
	own.recordWorking(r.URL.Host)
	t.ledger.recordWorking(r.URL.Host)
	t.ledger.recordWorking(kind)
	if forLogin(r) {
		own.recordWorking(kind)
		return
	}

	switch status {
	case http.StatusOK, http.StatusCreated, http.StatusPartialContent, http.StatusNotFound:
		t.advanced.set()
		if !forBlob(r) { // a blob counts with its first byte
			own.recordSuccess(r)
		}
	case http.StatusFound, http.StatusTemporaryRedirect: // the target is a kind of its own
		own.recordWorking(kind)
	}
}

// recordBytes records that bytes of a blob have moved.
func (t *traffic) recordBytes() {
	if !t.transferred.within(gapMin) {
		t.flowing.set()
	}
	t.advanced.set()
	t.transferred.set()
}

// describe completes the failure of a request.
func (t *traffic) describe(r *http.Request, e *Error) {
	e.traffic, e.subject, e.overload = t, subjectOf(r), t.showsOverload(r, e)
	if notConnected(e.Err) {
		e.subject.kind = r.URL.Host
	}
	if countedAsProgress(r) {
		e.sent = time.Now()
	}
}

// showsOverload reports whether a failure is probably caused by other requests. nginx responds with 503 at its limits,
// and the queue of a full line lets new connections time out.
func (t *traffic) showsOverload(r *http.Request, e *Error) bool {
	if countedAsProgress(r) { // the progress may be its own
		return false
	}
	// A web page of another host says nothing about the limits of the registry. The storage of its blobs does.
	if redirected(r) != "" && !forBlob(r) {
		return false
	}

	switch e.Status {
	case http.StatusTooManyRequests:
		return true
	case http.StatusServiceUnavailable:
		return e.Verdict == "" && t.advanced.within(lately)
	}

	host, _ := t.ledger.stateOf(subject{kind: r.URL.Host})
	reachable := !host.served.IsZero() // a firewall may block the target of a redirect
	return reachable && timedOut(e.Err) && t.transferred.within(lately)
}

// An uploadBody records the progress of an upload. Its first seconds do not count, because a registry may still reject
// the request.
type uploadBody struct {
	io.ReadCloser
	traffic *traffic
	ledger  *ledger
	began   time.Time
	counted atomic.Bool
}

func countedAsProgress(r *http.Request) bool {
	body, is := r.Body.(*uploadBody)
	return is && body.counted.Load()
}

// watchUpload lets the body of r, if it has one, count as progress.
func (t *traffic) watchUpload(r *http.Request) {
	if r.ContentLength > 0 {
		r.Body = &uploadBody{ReadCloser: r.Body, traffic: t, ledger: t.ledgerOf(r.Context()), began: time.Now()}
	}
}

// Read implements [io.Reader].
func (b *uploadBody) Read(p []byte) (int, error) {
	if time.Since(b.began) > suspectAfter {
		b.counted.Store(true)
		b.traffic.recordBytes()
		b.ledger.moved.set()
	}
	return b.ReadCloser.Read(p)
}
