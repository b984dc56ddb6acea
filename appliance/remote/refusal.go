package remote

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/google/go-containerregistry/pkg/name"

	"skerry.dev/skerry/appliance/oci/naming"
)

// A loginRefusal is the last request that has failed because the registry refused its login. The zero value is none.
type loginRefusal struct {
	Outage
	request   request
	anonymous bool // the registry wants a login, and there was none
	adopted   bool // another process has seen it, and the credentials may have changed since
}

// rejectedLogin is a login that a registry has refused, with the answer.
type rejectedLogin struct {
	login  Login
	answer *Error
}

// mayHideRefusal reports whether e concerns one repository, but may be caused by a wrong password. Harbor then issues
// an anonymous token. ECR has no tokens, and responds with 403 to an expired password.
func mayHideRefusal(login Login, e *Error) bool {
	denied := e.Status == http.StatusUnauthorized || e.Status == http.StatusForbidden && e.basic
	return denied && login != (Login{}) && !e.general && e.isOfRegistry()
}

// checkLogin returns nil if the registry accepts a login without any scope, as in docker login. Otherwise it returns
// the error that replaces denied, the response to q.
func (c *Client) checkLogin(ctx context.Context, q request, login Login, denied *Error) *Error {
	e := c.logInOnly(ctx, q, login)
	if e == nil {
		return nil
	}
	if Rejected(e) && e.Status != http.StatusUnauthorized && e.Status != http.StatusForbidden {
		e = denied // it is unknown whether the login is valid
	} else if Rejected(e) {
		e.Err = cmp.Or(e.Err, denied.Err, ErrLogin)
	}
	e.general = true
	return e
}

// logInOnly requests the root of the API with a new token. An older one may have outlived its password.
func (c *Client) logInOnly(ctx context.Context, q request, login Login) (e *Error) {
	ping := request{at: q.at, of: q.of, method: http.MethodGet, head: http.Header{}}
	var answer *http.Response
	if s, err := c.logIn(ctx, ping, login); err != nil {
		e = asError(q.of.Name, err, login.secrets()...)
	} else if answer, e = s.send(ctx, ping); e == nil {
		_ = answer.Body.Close() // only the status counts
		return nil
	}
	e.wrongLogin = e.Status == http.StatusUnauthorized && e.isOfRegistry()
	return e
}

// loginFailures has the failures of one request with several logins.
type loginFailures struct {
	worst         *Error         // the most informative one
	firstRejected *rejectedLogin // the first login that the status must warn of
	rejected      *Error         // the first failure of credentials themselves
	informed      bool           // a login that may see the repository has got a response
	absent        bool           // a login that has read the repository before has not found the object
	withheld      *withheldError
	unusable      *unusableError
}

// add records a failure. worked reports whether the last successful request to the repository used the login.
func (f *loginFailures) add(q request, login Login, e *Error, worked bool) {
	anonymous := login == Login{}
	optional := isAttachmentRequest(q.what) || strings.HasPrefix(q.what, "referrers/")
	if worked && (Missing(e) || optional && Absent(e)) {
		f.absent = true
	}
	if f.firstRejected == nil && (!anonymous || f.worst == nil) && isOfLogin(e, worked && !isAttachmentRequest(q.what)) {
		f.firstRejected = &rejectedLogin{login, e}
	}
	switch {
	case anonymous && f.worst != nil && e.general && Rejected(e): // the registry serves no anonymous clients
		return
	case Missing(e) || !e.general:
		f.informed = f.informed || !anonymous || worked
	case !anonymous && Rejected(e):
		f.rejected = cmp.Or(f.rejected, e)
	}
	errors.As(e, &f.withheld)
	f.worst = e.orBetter(f.worst)
}

// isOfLogin reports whether e is about the login itself. Many registries also answer 401 or 403 for a repository that
// does not exist, and a mistyped name must cause no warning.
func isOfLogin(e *Error, worked bool) bool {
	return e.isOfRegistry() && (e.Status == http.StatusUnauthorized && (e.general || e.basic || worked) ||
		e.Status == http.StatusForbidden && e.general && (e.basic || worked))
}

// result returns the error of the request. If credentials were rejected or not used, the response to an anonymous
// client says nothing about the object, unless such a client has read the repository before.
func (f *loginFailures) result(q request) *Error {
	e := *f.worst
	switch uninformed := !f.informed && e.refused() && Rejected(&e); {
	case uninformed && f.rejected != nil:
		e = *f.rejected
	case uninformed && f.unusable != nil:
		e.general, e.nameUnknown = true, false
	case e.Status == http.StatusUnauthorized:
		e.conceals = f.firstRejected == nil && f.rejected == nil && e.By == ""
	case Missing(&e):
		e.despite = f.rejected
	case e.Status == http.StatusForbidden && !e.general && isAttachmentRequest(q.what):
		e.Status, e.despite = http.StatusNotFound, f.rejected
	}
	switch { // a login that was not used may be the reason
	case f.withheld != nil && e.despite == nil:
		e.Err = f.withheld
	case f.unusable != nil && e.refused():
		e.Err = f.unusable
	}
	return &e
}

// conclude returns the error of a request that has failed with all logins, and records a refusal for the status.
func (c *Client) conclude(ctx context.Context, q request, tried *loginFailures) *Error {
	worst, rejected := tried.result(q), tried.firstRejected
	if q.of.Logins.HasUnread() && !tried.absent && worst.refused() && Rejected(worst) && worst.isOfRegistry() {
		return Unread(worst)
	}
	if rejected != nil && c.concernsRepository(ctx, q, rejected) {
		rejected = nil
	}
	c.statuses.recordRejected(q, rejected, worst)
	worst.ofName = rejected == nil && tried.rejected == nil && tried.withheld == nil && tried.unusable == nil
	return worst
}

// concernsRepository reports whether the registry accepts the login in general. The name may then be mistyped, or the
// repository may have been deleted, or have become private.
func (c *Client) concernsRepository(ctx context.Context, q request, r *rejectedLogin) bool {
	worked := c.worked(q.at, r.login) && !isAttachmentRequest(q.what)
	if r.login == (Login{}) {
		mayHaveClosed := worked && r.answer.basic && !r.answer.general // without tokens, the root shows that
		return c.statuses.of(q.at.RegistryStr()).public && !mayHaveClosed || c.logInOnly(ctx, q, Login{}) == nil
	}

	s, known := c.sessions.Get(sessionKey{q.at.Name(), q.of.Insecure, r.login})
	switch {
	case !known || !s.guard.challenged.Load(): // the root of the API checks no login
		return false
	case !r.answer.general: // checkLogin has succeeded
		return true
	}
	return worked && !r.answer.wrongLogin && c.logInOnly(ctx, q, r.login) == nil // a token service may deny one scope
}

// recordRejected records the refusal of a login in a request that has failed with worst. rejected may be nil. A refusal
// does not count if another login was accepted, and only the object is missing.
func (s *hostStatuses) recordRejected(q request, rejected *rejectedLogin, worst *Error) {
	if rejected == nil || worst.Status != http.StatusUnauthorized && worst.Status != http.StatusForbidden {
		return
	}
	anonymous := rejected.login == Login{}
	remedy := "correct the credentials in " + cmp.Or(rejected.login.from.name, "the pull secret")
	if anonymous {
		remedy = "add credentials for this registry to the pull secret"
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	host := naming.Host(q.at.RegistryStr())
	c, _ := s.hosts.Get(host)
	o := Outage{Since: cmp.Or(c.refusal.Since, time.Now()), Error: rejected.answer.Error() + "; " + remedy, Refused: true}
	c.refusal = loginRefusal{Outage: o, request: q, anonymous: anonymous}
	s.hosts.Add(host, c)
}

// recordAccepted ends a refusal after a successful request. A public image of another repository says nothing about a
// login.
func (s *hostStatuses) recordAccepted(at name.Repository, login Login) {
	s.mu.Lock()
	defer s.mu.Unlock()
	host := naming.Host(at.RegistryStr())
	c, _ := s.hosts.Get(host)
	if r := c.refusal; r.Refused && (login != Login{} || r.anonymous || r.request.at.Name() == at.Name()) {
		c.refusal = loginRefusal{}
	}
	c.public = c.public || login == Login{}
	s.hosts.Add(host, c)
}
