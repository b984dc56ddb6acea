package remote

import (
	"context"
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
	// failuresMax is how many requests in a row may fail before there is a pause of pauseShort. The pause doubles with
	// each further failure, up to pauseMax.
	failuresMax = 3
	// demandMax is the longest pause that a host can demand.
	demandMax = time.Hour
	// hostsMax is how many hosts and keys are remembered.
	hostsMax = 1024
)

// backoff remembers which requests are paused.
type backoff struct {
	mu    sync.Mutex
	hosts lru.Cache[backoffKey, backoffState] // guarded by mu, because entries are read, changed and written back
}

type noBackoffKey struct{}

// WithoutBackoff returns a context whose failures pause no other requests, unless the host demands that. The caller
// must make its own pauses.
func WithoutBackoff(ctx context.Context) context.Context {
	return context.WithValue(ctx, noBackoffKey{}, true)
}

// A backoffKey stands for the requests that pause together. A key with only a host stands for all requests to that
// host.
type backoffKey struct {
	host  string // with its scheme
	login Login
	kind  string // the method and the kind of object; empty for requests that are not for objects of a repository
	path  string // of one object
}

// backoffKeys are the keys that a request belongs to.
type backoffKeys struct {
	host backoffKey
	// rate is what registries count for their rate limits. For example, Docker Hub counts manifests, but not blobs, for
	// each account and for each anonymous address.
	rate backoffKey
	// object keeps one damaged image from pausing all others. It is host if the request is for no object.
	object backoffKey
	// delta is whether the request asks for a delta of the object.
	delta bool
}

// backoffKeysOf returns the keys of a request that is sent with a login.
func backoffKeysOf(r *http.Request, login Login) backoffKeys {
	host := backoffKey{host: r.URL.Scheme + "://" + r.URL.Host}
	object := backoffKey{host: host.host, path: r.URL.Path}
	switch kind := path.Base(path.Dir(r.URL.Path)); {
	case slices.Contains([]string{"manifests", "blobs", "referrers", "tags"}, kind):
		rate := backoffKey{host: host.host, login: login, kind: r.Method + " " + kind}
		return backoffKeys{host, rate, object, strings.HasPrefix("?"+r.URL.RawQuery, deltaQuery)}
	case r.Response != nil: // redirected
		return backoffKeys{host, object, object, false}
	}
	return backoffKeys{host, backoffKey{host: host.host, login: login}, host, false}
}

// forFailure returns the key that a failure concerns. status is 0 if there was no answer because of err.
func (k backoffKeys) forFailure(status int, err error) backoffKey {
	switch {
	case status == http.StatusTooManyRequests:
		return k.rate
	case notConnected(err):
		return k.host
	}
	return k.object
}

// notConnected reports whether a host, or the proxy, has taken no connection.
func notConnected(err error) bool {
	op, is := errors.AsType[*net.OpError](err)
	return is && (op.Op == "dial" || op.Op == "proxyconnect")
}

// backoffState has the failures of a key since the last good answer.
type backoffState struct {
	failures int
	rounds   int       // the failures that came after the end of a pause
	since    time.Time // of the first failure
	last     Error
	until    time.Time // when the requests may be sent again
	// ofDelta means that the last failure was that of a delta. Then the whole layer may be asked for at once. If that
	// fails too, the failures count together, so a short outage does not replace a delta by the whole layer.
	ofDelta bool

	probed   time.Time // when a job was last allowed to pass the pause
	mayProbe bool      // the next request passes the pause
}

// paused returns the failure because of which a request must not be sent yet, or nil.
func (p *backoff) paused(of backoffKeys) (e *Error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, q := range []backoffKey{of.host, of.rate, of.object} {
		h, _ := p.hosts.Get(q)
		if h.ofDelta && !of.delta {
			continue
		}
		if h.mayProbe {
			h.mayProbe = false
			p.hosts.Add(q, h)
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
func (p *backoff) failed(of backoffKeys, e *Error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	q, now := of.forFailure(e.Status, e.Err), time.Now()
	if q != of.rate && e.Status != 0 { // the request has passed the rate limit
		p.endLocked(of.rate)
	}

	h, _ := p.hosts.Get(q)
	if h.failures == 0 || now.Sub(h.until) > pauseMax { // earlier failures say nothing about this one
		h = backoffState{since: now}
	}
	if h.failures > 0 && !now.Before(h.until) {
		h.rounds++
	}
	e.rounds = h.rounds
	h.failures++
	beyond := h.failures - failuresMax
	if e.Status == http.StatusTooManyRequests {
		beyond = h.failures - 1
	}
	if e.Demanded = e.RetryAfter > 0; !e.Demanded && beyond >= 0 {
		e.RetryAfter = min(pauseShort<<min(beyond, 6), max(now.Sub(h.since), pauseShort), pauseMax)
	}
	if !e.Demanded && now.Sub(h.probed) < pauseMax { // the pause must be over when that job starts again
		e.RetryAfter = min(e.RetryAfter, pauseLong/2)
	}
	e.probe = func() { p.allowProbe(q) }
	e.general = q.path == ""
	if h.failures >= failuresMax {
		e.since = h.since
	}
	e.RetryAfter = min(e.RetryAfter, demandMax)
	h.last = *e
	h.until = now.Add(e.RetryAfter)
	h.ofDelta = of.delta && q == of.object
	p.hosts.Add(q, h)
}

// allowProbe lets one request pass a pause, with either scheme. A host gets one in each NotablePause. It is for a job
// that has no other source. The pause remains for pulls, which have a stale tag or another source to go on with.
func (p *backoff) allowProbe(q backoffKey) {
	p.mu.Lock()
	defer p.mu.Unlock()
	_, host, _ := strings.Cut(q.host, "://")
	for _, q.host = range []string{"https://" + host, "http://" + host} {
		h, known := p.hosts.Get(q)
		due := q.path != "" || time.Since(h.probed) >= NotablePause
		if known && due && !h.last.Demanded {
			h.probed, h.mayProbe = time.Now(), true
			p.hosts.Add(q, h)
		}
	}
}

// answered records that a request was answered, which ends the pauses for it.
func (p *backoff) answered(of backoffKeys) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, q := range []backoffKey{of.host, of.rate, of.object} {
		p.endLocked(q)
	}
}

// endLocked ends a pause. One after a 429 stays, because the request may have been sent before that pause began.
func (p *backoff) endLocked(q backoffKey) {
	h, known := p.hosts.Get(q)
	throttled := h.last.Status == http.StatusTooManyRequests && time.Now().Before(h.until)
	if throttled {
		h.failures, h.last.since = 0, time.Time{}
		p.hosts.Add(q, h)
	} else if known {
		p.hosts.Remove(q)
	}
}

// retryAfter returns the pause in the header Retry-After (RFC 9110 §10.2.3), or 0 without such a header.
func retryAfter(h http.Header) time.Duration {
	v := h.Get("Retry-After")
	if seconds, err := strconv.Atoi(v); err == nil {
		return time.Duration(min(max(seconds, 0), int(demandMax.Seconds()))) * time.Second
	}
	if at, err := http.ParseTime(v); err == nil {
		return max(time.Until(at), 0)
	}
	return 0
}
