package remote

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/google/go-containerregistry/pkg/name"

	"skerry.dev/skerry/appliance/oci/naming"
)

// A loginRefusal is the last request that has failed because the registry refused its login. The zero value is none.
type loginRefusal struct {
	Outage
	repository string
	anonymous  bool // the registry wants a login, and there was none
}

// turnedAway is a login that a registry has refused, with the answer.
type turnedAway struct {
	login  Login
	answer *Error
}

// mayHideRefusal reports whether e concerns one repository, but may be caused by a wrong password. Harbor then issues
// an anonymous token. ECR has no tokens, and responds with 403 to an expired password.
func mayHideRefusal(login Login, e *Error) bool {
	denied := e.Status == http.StatusUnauthorized || e.Status == http.StatusForbidden && e.basic
	return denied && login != (Login{}) && !e.general && e.By == ""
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
func (c *Client) logInOnly(ctx context.Context, q request, login Login) *Error {
	ping := request{at: q.at, of: q.of, method: http.MethodGet, head: http.Header{}}
	s, err := c.logIn(ctx, ping, login)
	if err != nil {
		return asError(q.of.Name, err, login.secrets()...)
	}
	answer, e := s.send(ctx, ping)
	if e == nil {
		_ = answer.Body.Close() // only the status counts
	}
	return e
}

// attempts has the failures of one request with several logins.
type attempts struct {
	worst    *Error      // the most informative one
	turned   *turnedAway // the first login that the status must warn of
	rejected *Error      // the first failure of credentials themselves
	informed bool        // a login that may see the repository has got a response
	withheld *withheldError
	unusable *unusableError
}

// add records a failure. worked reports whether the last successful request to the repository used the login.
func (a *attempts) add(q request, login Login, e *Error, worked bool) {
	anonymous := login == Login{}
	if a.turned == nil && (!anonymous || a.worst == nil) && isOfLogin(e, worked && !isAttachmentRequest(q.what)) {
		a.turned = &turnedAway{login, e}
	}
	switch {
	case anonymous && a.worst != nil && e.general && Rejected(e): // the registry serves no anonymous clients
		return
	case Missing(e) || !e.general:
		a.informed = a.informed || !anonymous || worked
	case !anonymous && Rejected(e):
		a.rejected = cmp.Or(a.rejected, e)
	}
	errors.As(e, &a.withheld)
	a.worst = e.orBetter(a.worst)
}

// isOfLogin reports whether e is about the login itself. Many registries also answer 401 or 403 for a repository that
// does not exist, and a mistyped name must cause no warning.
func isOfLogin(e *Error, worked bool) bool {
	return e.By == "" && (e.Status == http.StatusUnauthorized && (e.general || e.basic || worked) ||
		e.Status == http.StatusForbidden && e.general && (e.basic || worked))
}

// result returns the error of the request. If credentials were rejected or not used, the response to an anonymous
// client says nothing about the object, unless such a client has read the repository before.
func (a *attempts) result(q request) *Error {
	e := *a.worst
	switch uninformed := !a.informed && e.refused() && Rejected(&e); {
	case uninformed && a.rejected != nil:
		e = *a.rejected
	case uninformed && a.unusable != nil:
		e.general, e.nameUnknown = true, false
	case e.Status == http.StatusUnauthorized:
		e.conceals = a.turned == nil && a.rejected == nil && e.By == ""
	case Missing(&e):
		e.despite = a.rejected
	case e.Status == http.StatusForbidden && !e.general && isAttachmentRequest(q.what):
		e.Status, e.despite = http.StatusNotFound, a.rejected
	}
	switch { // a login that was not used may be the reason
	case a.withheld != nil && e.despite == nil:
		e.Err = a.withheld
	case a.unusable != nil && e.refused():
		e.Err = a.unusable
	}
	return &e
}

// shutOut records the refusal of a login in a request that has failed with worst. turned may be nil. A refusal does not
// count if another login was accepted, and only the object is missing.
func (cs *contacts) shutOut(at name.Repository, turned *turnedAway, worst *Error) {
	if turned == nil || worst.Status != http.StatusUnauthorized && worst.Status != http.StatusForbidden {
		return
	}
	anonymous := turned.login == Login{}
	remedy := "correct the credentials in " + cmp.Or(turned.login.from.name, "the pull secret")
	if anonymous {
		remedy = "add credentials for this registry to the pull secret"
	}
	cs.mu.Lock()
	defer cs.mu.Unlock()
	host := naming.Host(at.RegistryStr())
	c, _ := cs.hosts.Get(host)
	o := Outage{Since: cmp.Or(c.refusal.Since, time.Now()), Error: turned.answer.Error() + "; " + remedy, Refused: true}
	c.refusal = loginRefusal{o, at.Name(), anonymous}
	cs.hosts.Add(host, c)
}

// letIn ends a refusal after a successful request. A public image of another repository says nothing about a login.
func (cs *contacts) letIn(at name.Repository, login Login) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	host := naming.Host(at.RegistryStr())
	c, _ := cs.hosts.Get(host)
	if r := c.refusal; r.Refused && (login != Login{} || r.anonymous || r.repository == at.Name()) {
		c.refusal = loginRefusal{}
		cs.hosts.Add(host, c)
	}
}
