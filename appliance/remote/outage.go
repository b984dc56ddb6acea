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
	settled  time.Time // no probe is sent before
	request  request   // the last one that failed
	login    Login     // of that request
	ofObject bool      // the request has failed after its login, so a login does not end the outage
	refusal  loginRefusal
	blockage blockage

	served    request  // the last successful request for a manifest; zero before the first
	servedBy  string   // the host to which it was redirected, or ""
	forbidden []string // the repositories that have got a web page with 403 before the first
}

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
		c.Outage, c.answered, c.ofObject = Outage{}, true, false
		s.hosts.Add(host, c)
		return
	}
	if c.Since.IsZero() {
		c.Since = time.Now()
	}
	cause := *e
	cause.RetryAfter = 0
	c.Error = cause.Error()

	afterLogin := !e.general || e.Status == http.StatusTooManyRequests // a login would succeed all the same
	if ofObject := afterLogin && q.isEssential(); ofObject || !c.ofObject {
		c.request, c.login, c.ofObject = q, login, ofObject
	}
	c.settled = time.Time{}
	if afterLogin {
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

// update changes the status of the registry of a request.
func (s *hostStatuses) update(q request, change func(*hostStatus)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	status := s.of(q.at.RegistryStr())
	change(&status)
	s.hosts.Add(naming.Host(q.at.RegistryStr()), status)
}

// awaitsProbe reports whether there is an outage that a probe may end now.
func (s hostStatus) awaitsProbe() bool { return !s.Since.IsZero() && !time.Now().Before(s.settled) }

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
	return o, !o.Since.IsZero()
}

// Probe finds out whether the [Outage] of a registry is over. It asks no other registry. It repeats a refused login
// only once after [Client.Adopt], because registries lock an account after some attempts.
func (c *Client) Probe(ctx context.Context, host string) {
	last := c.statuses.of(host)
	switch {
	case last.awaitsProbe() && last.ofObject:
		c.probeObject(ctx, last)
	case last.awaitsProbe():
		c.probeLogin(ctx, last)
	case !last.Since.IsZero():
	case !last.blockage.Since.IsZero():
		c.repeat(ctx, last.blockage.request, last.blockage.login)
	case last.refusal.adopted:
		c.probeRefusal(ctx, last.refusal.request)
	}
}

// probeObject repeats the request that has failed. One broken name is no outage, so for a manifest it then tries
// the last one that has worked.
func (c *Client) probeObject(ctx context.Context, last hostStatus) {
	c.repeat(ctx, last.request, last.login)

	failing := !c.statuses.of(last.request.at.RegistryStr()).Since.IsZero()
	if other := last.served; failing && other.what != "" && !last.request.isDownload() {
		other.method = last.request.method // a spent quota still allows a HEAD
		login, _ := c.admitted.Get(other.at.Name())
		c.repeat(ctx, other, login)
	}
}

// probeLogin ends an outage if the registry responds to a login.
func (c *Client) probeLogin(ctx context.Context, last hostStatus) {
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
	if last := c.statuses.of(host); last.awaitsProbe() {
		c.probeLogin(ctx, last)
	}
	return !c.statuses.of(host).Since.IsZero()
}
