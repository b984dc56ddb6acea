package remote

import (
	"errors"
	"net"
	"net/http"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"skerry.dev/skerry/appliance/lru"
)

const (
	// failuresMax is how many requests in a row may fail before there is a pause of pauseFirst. The pause doubles with
	// each further failure, up to pauseMax.
	failuresMax = 3
	pauseFirst  = time.Second
	pauseMax    = time.Minute
	// busyMax is the longest pause that a host can demand.
	busyMax = time.Hour
	// hostsMax is how many hosts and questions are remembered.
	hostsMax = 1024
)

// backoff remembers which requests are paused.
type backoff struct {
	mu    sync.Mutex
	hosts lru.Cache[question, pausing] // guarded by mu, because entries are read, changed and written back
}

// A question stands for the requests that pause together. A question with only a host stands for all requests to that
// host.
type question struct {
	host  string // with its scheme
	login Login
	kind  string // the method and the kind of object; empty for requests that are not for objects of a repository
	path  string // of one object
}

// questions are the questions that a request belongs to.
type questions struct {
	host question
	// rate is what registries count for their rate limits. For example, Docker Hub counts manifests, but not blobs, for
	// each account and for each anonymous address.
	rate question
	// object keeps one damaged image from pausing all others. It is host if the request is for no object.
	object question
	// delta is whether the request asks for a delta of the object.
	delta bool
}

// questionsOf returns the questions of a request that is sent with a login.
func questionsOf(r *http.Request, login Login) questions {
	host := question{host: r.URL.Scheme + "://" + r.URL.Host}
	object := question{host: host.host, path: r.URL.Path}
	switch kind := path.Base(path.Dir(r.URL.Path)); {
	case slices.Contains([]string{"manifests", "blobs", "referrers", "tags"}, kind):
		rate := question{host: host.host, login: login, kind: r.Method + " " + kind}
		return questions{host, rate, object, strings.HasPrefix("?"+r.URL.RawQuery, deltaQuery)}
	case r.Response != nil: // redirected
		return questions{host, object, object, false}
	}
	return questions{host, question{host: host.host, login: login}, host, false}
}

// hit returns the question that a failure concerns. status is 0 if there was no answer because of err.
func (q questions) hit(status int, err error) question {
	var op *net.OpError
	switch {
	case status == http.StatusTooManyRequests:
		return q.rate
	case errors.As(err, &op) && (op.Op == "dial" || op.Op == "proxyconnect"):
		return q.host
	}
	return q.object
}

// pausing has the failures of a question since the last good answer.
type pausing struct {
	failures int
	since    time.Time // of the first failure
	last     Error
	until    time.Time // when the question may be asked again
	// ofDelta means that the last failure was that of a delta. Then the whole layer may be asked for at once. If that
	// fails too, the failures count together, so a short outage does not replace a delta by the whole layer.
	ofDelta bool
}

// paused returns the failure because of which a request must not be sent yet, or nil.
func (p *backoff) paused(of questions) (e *Error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, q := range []question{of.host, of.rate, of.object} {
		h, _ := p.hosts.Get(q)
		if h.ofDelta && !of.delta {
			continue
		}
		if left := time.Until(h.until); left > 0 && (e == nil || left > e.RetryAfter) {
			e = &h.last
			e.RetryAfter = left
		}
	}
	return e
}

// failed records a failure, and completes e with the pause. e.RetryAfter is the pause that the host demands, or 0. No
// other pause is much longer than the failures have lasted, because one short failure breaks many requests at once.
func (p *backoff) failed(of questions, e *Error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	q, now := of.hit(e.Status, e.Err), time.Now()
	h, _ := p.hosts.Get(q)
	if now.Sub(h.until) > pauseMax { // earlier failures say nothing about this one
		h = pausing{since: now}
	}
	h.failures++
	beyond := h.failures - failuresMax
	if e.Status == http.StatusTooManyRequests {
		beyond = h.failures - 1
	}
	if e.Demanded = e.RetryAfter > 0; !e.Demanded && beyond >= 0 {
		e.RetryAfter = min(pauseFirst<<min(beyond, 6), max(now.Sub(h.since), pauseFirst), pauseMax)
	}
	e.general = q.path == ""
	if h.failures >= failuresMax {
		e.since = h.since
	}
	e.RetryAfter = min(e.RetryAfter, busyMax)
	h.last = *e
	h.until = now.Add(e.RetryAfter)
	h.ofDelta = of.delta && q == of.object
	p.hosts.Add(q, h)
}

// answered records that a request was answered, which ends all pauses for it.
func (p *backoff) answered(of questions) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.hosts.Remove(of.host)
	p.hosts.Remove(of.rate)
	p.hosts.Remove(of.object)
}

// retryAfter returns the pause in the header Retry-After (RFC 9110 §10.2.3), or 0 without such a header.
func retryAfter(h http.Header) time.Duration {
	v := h.Get("Retry-After")
	if seconds, err := strconv.Atoi(v); err == nil {
		return time.Duration(min(max(seconds, 0), int(busyMax.Seconds()))) * time.Second
	}
	if at, err := http.ParseTime(v); err == nil {
		return max(time.Until(at), 0)
	}
	return 0
}
