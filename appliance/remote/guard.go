package remote

import (
	"errors"
	"net/http"
	"strings"
	"sync/atomic"
	"time"
)

// errPlain is returned instead of sending a login, or fetching an image, over an unencrypted connection.
var errPlain = errors.New("registry uses plain HTTP; to allow that, mark it as insecure where it is configured")

// A guardTransport checks every request before it is sent: to a registry, to its token service, and to the hosts that
// it redirects to.
type guardTransport struct {
	backoff  *backoff
	traffic  *traffic
	host     string // of the registry
	insecure bool
	login    Login
	via      string
	next     http.RoundTripper      // to the registry
	sent     http.RoundTripper      // to the hosts that it redirects to
	link     func() *Link           // returns the link that counts the bytes, or nil
	knows    func(host string) bool // reports whether the login may be sent to this token service
	deltas   func(format string)    // records the format of deltas that the registry announces
	tokens   recentTokens
	loggedIn moment
	proven   atomic.Int64 // the age of the session at its last success
	// doubted ends the session after an object has failed. The next login shows whether the whole registry fails.
	doubted atomic.Bool
	// accepted is set when the registry has confirmed the login of a push.
	accepted atomic.Bool
	// intercepted is set when a firewall or a proxy has rejected a request.
	intercepted atomic.Bool
	// challenged is set when the root of the API has asked for a login.
	challenged atomic.Bool
}

// secrets returns the secrets that the hosts have seen, and that their answers may repeat.
func (g *guardTransport) secrets() []string { return append(g.login.secrets(), g.tokens.all()...) }

// RoundTrip implements [http.RoundTripper]. It returns an [Error] if the host is busy or fails.
func (g *guardTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	// A login is several requests in a row. Under a limit on requests, it would never succeed as a whole.
	forToken := forLogin(r) && r.URL.Path != "/v2/" && r.Body == nil
	for retry := new(Retry); ; {
		answer, err := withNames(r, g.send)
		if !forToken || !mayBeRateLimit(err) || !retry.Within(r.Context(), err, ShortFailure/2) {
			return answer, err
		}
	}
}

func mayBeRateLimit(err error) bool {
	e, is := errors.AsType[*Error](err)
	return is && (e.Status == http.StatusTooManyRequests || e.Status == http.StatusServiceUnavailable)
}

// send sends a request, unless the host is pausing or must not see the login.
func (g *guardTransport) send(r *http.Request) (*http.Response, error) {
	if r.URL.Scheme != "https" && !g.insecure {
		return nil, &Error{From: r.URL.Host, Err: errPlain}
	}
	if containsLogin(r) && r.URL.Host != g.host && !g.knows(r.URL.Host) {
		why := &withheldError{g.host, r.URL.Host, g.login.from}
		return nil, priorityError{&Error{From: r.URL.Host, Status: http.StatusUnauthorized, Err: why}}
	}
	q := backoffKeysOf(r, g.login)
	if e := g.heldBack(r, q); e != nil {
		return nil, ranked(r, e)
	}
	g.tokens.note(r)
	r = r.Clone(r.Context())
	r.Header.Add("Via", g.via)
	r.Header.Set("Accept-Encoding", "identity") // otherwise the length of the answer is not that of the blob
	next := g.next
	if r.URL.Host != g.host {
		next = g.sent
	}
	g.traffic.watchUpload(r)
	sent := time.Now()
	answer, err := g.traffic.roundTrip(next, r)
	if err != nil {
		if abandoned(r.Context()) { //nolint:contextcheck // the context of the request
			return nil, err
		}
		if !isPermanent(err) {
			err = transientError{err}
		}
		// During the pause, requests with other logins get this error, too.
		return nil, g.failed(r, q, &Error{From: r.URL.Host, Err: redactError(err, g.secrets()), sent: sent})
	}
	g.traffic.recordQuota(answer)
	acceptMissingRoot(r, answer)
	if r.URL.Path == "/v2/" && (answer.StatusCode == http.StatusOK || answer.StatusCode == http.StatusUnauthorized) {
		g.deltas(answer.Header.Get(HeadDeltas))
		g.challenged.CompareAndSwap(false, answer.StatusCode == http.StatusUnauthorized)
		g.intercepted.Store(false) // that was the other scheme
	}
	if isIntercepted(r, answer) {
		g.intercepted.Store(true)
	}
	if link := g.link(); link != nil {
		answer.Body = link.Count(answer.Body)
	}
	if !temporaryStatus(answer.StatusCode) {
		g.backoff.answered(q)
		g.traffic.recordResponse(r, answer.StatusCode)
		return answer, nil
	}
	// The host takes connections.
	g.traffic.ledgerOf(r.Context()).recordWorking(r.URL.Host) //nolint:contextcheck // the context of the request
	why := reasonIn(answer.Body, g.secrets())
	_ = answer.Body.Close()
	e := &Error{From: r.URL.Host, Status: answer.StatusCode, RetryAfter: retryAfter(answer.Header), Err: why, sent: sent}
	e.Verdict = answer.Header.Get(verdictHeader)
	e.Renewal = renewalOf(answer)
	return nil, g.failed(r, q, e)
}

// heldBack returns the earlier failure because of which a request is not sent, or nil.
func (g *guardTransport) heldBack(r *http.Request, q backoffKeys) *Error {
	if l := limitingLedger(r.Context()); l != nil {
		if e := l.withheld(subjectOf(r)); e != nil {
			return e
		}
	}

	e := g.backoff.paused(q)
	if e != nil {
		e.subject.object = subjectOf(r).object
	}
	return e
}

// failed records the failure of a request, and returns it with the pause.
func (g *guardTransport) failed(r *http.Request, q backoffKeys, e *Error) error {
	if untrusted(e) { // without a pause, the right CA takes effect at once
		e.general = true
		return e
	}

	g.traffic.describe(r, e)
	ofLimit := e.overload && e.Status != http.StatusTooManyRequests && e.RetryAfter == 0
	if !ofLimit { // otherwise neither the host nor the object has failed, so neither pauses
		g.pause(r, q, e)
	}

	if l := jobLedger(r.Context()); l != nil {
		l.recordFailure(e)
	}
	if e.overload && !g.traffic.ledgerOf(r.Context()).hasGivenUp(e) {
		g.traffic.slots.overloaded(r, e)
	}
	return ranked(r, e)
}

// pause records the failure of a host or an object.
func (g *guardTransport) pause(r *http.Request, q backoffKeys, e *Error) {
	if r.Context().Value(noBackoffKey{}) != nil && e.RetryAfter == 0 {
		e.general = q.forFailure(e.Status, e.Err).path == ""
		return
	}

	g.backoff.failed(q, e)
	e.general = e.general && !countedAsProgress(r) // otherwise its own bytes would justify the next attempt

	// Under a limit on requests, a login before each attempt would always take its place.
	if mayBeRateLimit(e) && g.loggedIn.within(suspectAfter) {
		return
	}
	mayBeGeneral := e.Status == 0 || e.RetryAfter > 0
	if r.Response == nil && !e.general && mayBeGeneral {
		g.doubted.Store(true)
	}
}

// ranked returns e, as a [priorityError] unless it is only a failed connection with TLS.
func ranked(r *http.Request, e *Error) error {
	if e.Status != 0 || r.URL.Scheme == "http" {
		return priorityError{e}
	}
	return e
}

// containsLogin reports whether a request contains a login. A token that was issued for a login does not count, because
// it is valid for one registry alone.
func containsLogin(r *http.Request) bool {
	return strings.HasPrefix(r.Header.Get("Authorization"), "Basic ") || r.Method == http.MethodPost
}
