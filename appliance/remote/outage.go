package remote

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strings"
	"sync"
	"time"

	"skerry.dev/skerry/appliance/lru"
	"skerry.dev/skerry/appliance/oci/naming"
)

// unconfirmedFor is how long the failure of an object or a rate limit counts before a probe checks it.
const unconfirmedFor = 5 * time.Minute

// An Outage is a time in which all requests to a registry have failed, or all its downloads.
type Outage struct {
	Since time.Time `json:"since"`
	Error string    `json:"error"` // of the last request; it has no secrets
	// Refused means that the registry answers, but refuses the login. Error then ends with the remedy.
	Refused bool `json:"refused,omitempty"`
	// Request lets another process find out whether the outage is over. See [Client.Adopt].
	Request FailedRequest `json:"request,omitzero"`
}

type unreportedKey struct{}

// Unreported returns a context for optional requests, whose results neither begin nor end an [Outage]. It includes
// [WithoutBackoff].
func Unreported(ctx context.Context) context.Context {
	return context.WithValue(WithoutBackoff(ctx), unreportedKey{}, true)
}

// A hostStatus has the last results of the requests to a registry.
type hostStatus struct {
	Outage             // zero if the last request was answered
	answered bool      // whether any request was answered
	public   bool      // whether any request without a login has succeeded
	settled  time.Time // no probe is sent before; zero if a login shows the outage
	request  request   // the last one that failed
	login    Login     // of that request
	refusal  loginRefusal
	untested bool // the refusal is adopted, and the credentials may have changed since
	blockage blockage

	served    request  // the last successful request for a manifest; zero before the first
	servedBy  string   // the host to which it was redirected, or ""
	forbidden []string // the repositories that have got a web page with 403 before the first
}

// needsRepetition reports whether only the failed request can show that pulls work again.
func (s hostStatus) needsRepetition() bool { return !s.settled.IsZero() && s.request.isEssential() }

// hostStatuses has the statuses of registries, by their hosts.
type hostStatuses struct {
	mu    sync.Mutex
	hosts lru.Cache[string, hostStatus] // guarded by mu, because entries are read, changed and written back
}

// record records the result of a request. e is nil after a success.
func (s *hostStatuses) record(q request, login Login, e *Error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	host := naming.Host(q.at.RegistryStr())
	c, _ := s.hosts.Get(host)
	if e == nil || !e.showsOutage() {
		c.Outage, c.answered = Outage{}, true
		s.hosts.Add(host, c)
		return
	}
	if c.Since.IsZero() {
		c.Since = time.Now()
	}
	cause := *e
	cause.RetryAfter = 0
	c.Error = cause.Error()
	c.request = q
	c.login = login
	c.settled = time.Time{}
	if !e.general || e.Status == http.StatusTooManyRequests { // a login would succeed all the same
		c.settled = time.Now().Add(unconfirmedFor)
	}
	s.hosts.Add(host, c)
}

// showsOutage returns false if the registry has refused the request, has redirected it, or still scans the image.
func (e *Error) showsOutage() bool {
	if e.By != "" || e.Verdict != "" {
		return false
	}
	if Temporary(e) {
		return true
	}
	responded := e.Status != 0 && !e.intercepted
	return e.general && !responded
}

func (s *hostStatuses) of(host string) hostStatus {
	c, _ := s.hosts.Get(naming.Host(host))
	return c
}

// Answered reports whether the registry called host has answered a request of this Client.
func (c *Client) Answered(host string) bool { return c.statuses.of(host).answered }

// Outage returns the outage of the registry called host, or else its refusal of a login. failing is false if there is
// neither.
func (c *Client) Outage(host string) (o Outage, failing bool) {
	last := c.statuses.of(host)
	o = cmp.Or(last.Outage, last.blockage.Outage, last.refusal.Outage)
	o.Request = last.failedRequest()
	return o, !o.Since.IsZero()
}

// Probe finds out whether the [Outage] of a registry is over, by a login or by the request that has failed.
// It does not repeat a refused login, because registries lock an account after some attempts.
func (c *Client) Probe(ctx context.Context, host string) {
	last := c.statuses.of(host)
	if last.untested && last.Since.IsZero() {
		c.testAdoptedRefusal(ctx, last.request, last.login)
	}
	if last.Since.IsZero() && !last.blockage.Since.IsZero() {
		c.repeat(ctx, last.blockage.request, last.blockage.login)
	}
	if last.Since.IsZero() || time.Now().Before(last.settled) {
		return
	}
	if last.needsRepetition() {
		c.repeat(ctx, last.request, last.login)
		return
	}
	if _, err := c.find(last.request.of); err != nil {
		return // the registry must not be asked now
	}
	ctx, cancel := limited(ctx)
	defer cancel()
	_, e := c.open(ctx, last.request, last.login)
	if !abandoned(ctx) {
		c.note(last.request, last.login, e)
	}
}

// StillDown reports whether the registry that has failed with err still takes no login. That costs one request.
func (c *Client) StillDown(ctx context.Context, err error) bool {
	e, is := errors.AsType[*Error](err)
	if !is || !e.general || Throttled(e) {
		return false
	}

	host, _, _ := strings.Cut(e.From, "/")
	c.Probe(ctx, host)
	return !c.statuses.of(host).Since.IsZero()
}
