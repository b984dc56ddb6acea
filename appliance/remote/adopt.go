package remote

import (
	"context"
	"net/http"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/oci/naming"
)

// A FailedRequest describes the last request of an [Outage], without its secrets.
type FailedRequest struct {
	Repository string `json:"repository"`
	Method     string `json:"method,omitempty"`
	Path       string `json:"path,omitempty"` // below the repository; "" if a login shows the outage
	Accept     string `json:"accept,omitempty"`
	Anonymous  bool   `json:"anonymous,omitempty"`
	Blocked    bool   `json:"blocked,omitempty"` // see [blockage]
	Redirected bool   `json:"redirected,omitempty"`
}

// failedRequest returns the request of the outage that [Client.Outage] returns.
func (s hostStatus) failedRequest() FailedRequest {
	describe := func(q request, login Login) FailedRequest {
		return FailedRequest{
			Repository: q.of.Name, Method: q.method, Path: q.what, Accept: strings.Join(q.head.Values("Accept"), ", "),
			Anonymous: login == Login{},
		}
	}

	switch {
	case !s.Since.IsZero() && s.needsRepetition():
		return describe(s.request, s.login)
	case !s.Since.IsZero():
		return FailedRequest{Repository: s.request.of.Name, Anonymous: s.login == Login{}}
	case !s.blockage.Since.IsZero():
		failed := describe(s.blockage.request, s.blockage.login)
		failed.Blocked, failed.Redirected = true, s.blockage.redirected
		return failed
	}
	return FailedRequest{Repository: s.refusal.repository, Anonymous: s.refusal.anonymous}
}

// Adopt continues an outage that another process has seen, unless this Client has seen one itself. r is the repository
// of its request. The outage delays no request, and ends like any other.
func (c *Client) Adopt(o Outage, r Repository) {
	at, _ := c.find(r) // a registry that must not be asked now keeps its outage
	if _, failing := c.Outage(at.RegistryStr()); failing || at.RepositoryStr() == "" {
		return
	}

	failed := o.Request
	q := request{at: at, of: r, method: failed.Method, what: failed.Path, head: http.Header{"Accept": {failed.Accept}}}
	var login Login
	if all := r.Logins.Of(at.RegistryStr(), at.RepositoryStr()); len(all) > 0 && (o.Refused || !failed.Anonymous) {
		login = all[0]
	}

	c.statuses.mu.Lock()
	defer c.statuses.mu.Unlock()
	s := c.statuses.of(at.RegistryStr())
	switch {
	case o.Refused:
		s.refusal = loginRefusal{o, at.Name(), failed.Anonymous}
		s.request, s.login, s.untested = q, login, true
	case failed.Blocked:
		s.blockage = blockage{o, q, login, failed.Redirected}
	default:
		s.Outage, s.request, s.login, s.settled = o, q, login, time.Now()
	}
	c.statuses.hosts.Add(naming.Host(at.RegistryStr()), s)
}

// testAdoptedRefusal logs in until the registry has responded once. A success ends the refusal.
func (c *Client) testAdoptedRefusal(ctx context.Context, q request, login Login) {
	if _, err := c.find(q.of); err != nil {
		return // the registry must not be asked now
	}
	ctx, cancel := limited(ctx)
	defer cancel()
	e := c.logInOnly(ctx, q, login)
	if e != nil && !Rejected(e) {
		return
	}

	c.statuses.mu.Lock()
	defer c.statuses.mu.Unlock()
	s := c.statuses.of(q.at.RegistryStr())
	s.untested = false
	if e == nil {
		s.refusal = loginRefusal{}
	}
	c.statuses.hosts.Add(naming.Host(q.at.RegistryStr()), s)
}
