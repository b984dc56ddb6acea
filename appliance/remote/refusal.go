package remote

import (
	"cmp"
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

// turnedAway returns nil unless e is about the login itself. Many registries also answer 401 or 403 for a repository
// that does not exist, and a mistyped name must cause no warning. after reports whether another login was tried before;
// then the refusal of an anonymous request says nothing.
func (c *Client) turnedAway(q request, login Login, e *Error, after bool) *turnedAway {
	if e.By != "" || after && login == (Login{}) {
		return nil
	}
	last, known := c.admitted.Get(q.at.Name())
	worked := known && last == login && !isAttachmentRequest(q.what)
	if e.Status == http.StatusUnauthorized && (e.general || e.basic || worked) ||
		e.Status == http.StatusForbidden && e.general && worked {
		return &turnedAway{login, e}
	}
	return nil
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
