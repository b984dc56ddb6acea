package remote

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/remote/transport"

	"skerry.dev/skerry/appliance/oci/naming"
)

const (
	// sessionsMax is how many logins to repositories are kept open. A session ends after sessionMax, so that changed
	// certificates and permissions take effect.
	sessionsMax = 256
	sessionMax  = 10 * time.Minute
	// provenFor is how long after a success a token is not blamed for a missing signature. Most images have no
	// signatures, and each of them would cost several new tokens.
	provenFor = time.Second
	// redirectsMax is the limit of net/http.
	redirectsMax = 10
)

// A sessionKey identifies a session.
type sessionKey struct {
	repository string
	insecure   bool
	login      Login
}

// A session is a transport that has logged in.
type session struct {
	logged http.RoundTripper
	guard  *guardTransport
	at     name.Repository
	began  time.Time
}

// A request asks for something below a repository, or for the catalog.
type request struct {
	at           name.Repository
	of           Repository
	method, what string
	head         http.Header
}

// askAs sends a request with one login. If the answer may mean that the token has expired, askAs gets a new token and
// sends the request once more.
func (c *Client) askAs(ctx context.Context, q request, login Login) (*http.Response, *Error) {
	s, known := c.sessions.Get(sessionKey{q.at.Name(), q.of.Insecure, login})
	if known && time.Since(s.began) < sessionMax && !s.guard.doubted.Load() {
		if answer, e, stranger := s.exchange(ctx, q); !stranger || !s.mayHaveExpired(q, e) {
			return answer, e
		}
	}
	s, e := c.replace(ctx, q, login, s)
	if e != nil {
		return nil, e
	}
	return s.send(ctx, q)
}

// replace returns a newer session than old, which may be zero. The concurrent requests of jobs share one login.
func (c *Client) replace(ctx context.Context, q request, login Login, old session) (session, *Error) {
	if !InJob(ctx) {
		return c.open(ctx, q, login)
	}
	key := sessionKey{q.at.Name(), q.of.Insecure, login}
	if unlock, locked := c.logins.LockOrWait(ctx, key); locked {
		defer unlock()
	}
	if s, known := c.sessions.Get(key); known && s.guard != old.guard {
		return s, nil
	}
	return c.open(ctx, q, login)
}

// mayHaveExpired reports whether e, an answer for strangers, may be caused by an expired token. The library renews a
// token only after a challenge, which some registries do not send.
func (s session) mayHaveExpired(q request, e *Error) bool {
	if e.By != "" || len(s.guard.tokens.all()) == 0 {
		return false
	}
	optional := isAttachmentRequest(q.what) || strings.HasPrefix(q.what, "referrers/")
	return !optional || time.Since(s.began)-time.Duration(s.guard.proven.Load()) > provenFor
}

// send sends a request, and follows redirects.
func (s session) send(ctx context.Context, q request) (*http.Response, *Error) {
	answer, e, _ := s.exchange(ctx, q)
	return answer, e
}

// exchange is send, and also reports whether the failure is one [forStrangers].
func (s session) exchange(ctx context.Context, q request) (_ *http.Response, _ *Error, stranger bool) {
	req, err := http.NewRequestWithContext(ctx, q.method, q.url(), nil)
	if err != nil {
		return nil, asError(q.of.Name, err), false
	}
	req.Header = q.head.Clone()
	by := ""
	client := http.Client{Transport: s.logged, CheckRedirect: func(to *http.Request, before []*http.Request) error {
		by = redirected(to)
		if len(before) >= redirectsMax {
			return fmt.Errorf("stopped after %d redirects", redirectsMax)
		}
		return nil
	}}
	answer, err := client.Do(req)
	ofToken := isOfToken(err)
	var unconfirmed, intercepted bool
	var verdict string
	if err == nil {
		good := []int{http.StatusOK, http.StatusPartialContent}
		if strings.Contains(q.what, deltaQuery) {
			good = append(good, http.StatusAccepted)
		}
		if err = transport.CheckError(answer, good...); err == nil {
			s.guard.proven.Store(int64(time.Since(s.began)))
			return answer, nil, false
		}
		stranger = forStrangers(q.method, answer, err)
		intercepted = isIntercepted(req, answer) && !q.isPing()
		verdict = answer.Header.Get(verdictHeader)
		unconfirmed = StaleAbsence(answer.StatusCode, answer.Header)
		err = errors.Join(err, answer.Body.Close())
	}
	e := asError(q.of.Name, err, s.guard.secrets()...)
	e.By = by
	e.Verdict = cmp.Or(e.Verdict, verdict)
	e.general = e.general || ofToken
	e.basic = len(s.guard.tokens.all()) == 0
	if intercepted {
		e.markIntercepted()
	}
	if unconfirmed {
		e.Err = ErrStale
	}
	return nil, e, stranger
}

// isOfToken reports whether a request has failed because the token service did not renew the token.
func isOfToken(err error) bool { return errors.As(err, new(*transport.Error)) }

// redirected returns the host of r if another host has redirected the request there, and "" otherwise.
func redirected(r *http.Request) string {
	if naming.SameHost(firstRequest(r).URL.Host, r.URL.Host) {
		return ""
	}
	return r.URL.Host
}

// forStrangers reports whether a registry may give an answer to clients without a valid token, without a challenge. err
// has the body of the answer.
func forStrangers(method string, answer *http.Response, err error) bool {
	var said *transport.Error
	switch answer.StatusCode {
	case http.StatusUnauthorized, http.StatusForbidden:
		return answer.Header.Get("WWW-Authenticate") == ""
	case http.StatusNotFound: // the answer to HEAD has no code
		return method == http.MethodHead || errors.As(err, &said) && namesUnknown(said.Errors)
	}
	return false
}

// open logs in to the repository of q, and keeps the session for later requests.
func (c *Client) open(ctx context.Context, q request, login Login) (session, *Error) {
	s, err := c.logIn(ctx, q, login, q.scopes()...)
	if q.isCatalog() && err != nil && Rejected(asError(q.of.Name, err)) { // Quay knows only scopes of repositories
		s, err = c.logIn(ctx, q, login)
	}
	if err != nil {
		e := asError(q.of.Name, err, login.secrets()...)
		e.general = true
		if s.guard != nil && s.guard.intercepted.Load() && e.Status > http.StatusUnauthorized {
			e.markIntercepted()
		}
		return s, e
	}
	c.sessions.Add(sessionKey{q.at.Name(), q.of.Insecure, login}, s)
	return s, nil
}

// logIn asks the registry how to log in, and gets a token if the registry wants one.
func (c *Client) logIn(ctx context.Context, q request, login Login, scopes ...string) (session, error) {
	at, r := q.at, q.of
	host := at.RegistryStr()
	next, err := c.cfg.Transport(host, r.Insecure, false)
	if err != nil {
		return session{}, err
	}
	sent, err := c.cfg.Transport(host, r.Insecure, true)
	if err != nil {
		return session{}, err
	}
	auth := authn.Anonymous
	if login != (Login{}) {
		auth = authn.FromConfig(login.auth)
	}
	g := &guardTransport{
		backoff: &c.backoff, host: host, insecure: r.Insecure, login: login, via: c.via(), next: next, sent: sent,
		traffic: c.trafficOf(host),
		link:    func() *Link { return c.cfg.Link(host) },
		deltas:  func(format string) { c.formats.Add(host, format) },
		knows:   func(realm string) bool { return r.Logins.maySendLogin(login, host, realm) },
	}
	guarded := transport.NewUserAgent(catalogAuthTransport{g}, c.cfg.Agent)
	logged, err := transport.NewWithContext(ctx, at.Registry, auth, guarded, scopes)
	g.doubted.Store(false) // one of the two schemes may have failed
	g.loggedIn.set()
	return session{logged, g, at, time.Now()}, err
}
