package access

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/rounds"
)

// A sessionWorld has three nodes whose clocks differ, and a model of the logins of three users. ann and bob have
// accounts, and Zoe has only a client certificate.
type sessionWorld struct {
	*testing.T
	rand   *rand.Rand
	store  *meta.Store
	nodes  []accountOperator
	now    time.Time
	starts map[string][]http.Header // the ways in which each user can log in; nil stands for the certificate

	disabled map[string]bool
	logins   []*modelLogin
	steps    []string
}

// A modelLogin is a session, or a token that is derived from a login.
type modelLogin struct {
	user, kind, secret string
	parent             *modelLogin // the session with whose sign-out it ends, or nil
	ended              bool
}

func newSessionWorld(t *testing.T, seed uint64) *sessionWorld {
	first, _ := departureWorld(t)
	w := &sessionWorld{
		T: t, rand: rand.New(rand.NewPCG(seed, 0)), store: first.access.Meta, now: time.Now(),
		starts: map[string][]http.Header{"Zoe": {nil}}, disabled: map[string]bool{},
	}
	for _, ahead := range []time.Duration{0, 20 * time.Second, -20 * time.Second} {
		a := New(first.access.Config)
		a.Audit, a.Directories = first.access.Audit, first.access.Directories
		var err error
		a.Authority, err = auth.New(auth.Config{
			Source: w.store.DB, Records: w.store, Key: make([]byte, signingKeyBytes),
			Now: func() time.Time { return w.now.Add(ahead) },
		})
		w.must(err)
		w.nodes = append(w.nodes, accountOperator{a})
	}

	for _, name := range []string{"ann", "bob"} {
		password, hash := auth.NewSecret()
		w.must(w.store.PutAccount(t.Context(), meta.Account{Name: name, Secret: hash}))
		token, err := first.addToken(t.Context(), name+"/laptop", api.TokenRequest{}, name, name)
		w.must(err)
		w.starts[name] = []http.Header{nil, basicLogin(name, password), basicLogin(name+"/laptop", token)}
	}
	return w
}

func basicLogin(name, secret string) http.Header {
	r := http.Request{Header: http.Header{}}
	r.SetBasicAuth(name, secret)
	return r.Header
}

func (w *sessionWorld) must(err error) {
	w.Helper()
	if err != nil {
		w.Fatalf("%v after\n%s", err, strings.Join(w.steps, "\n"))
	}
}

func (w *sessionWorld) anyNode() accountOperator { return w.nodes[w.rand.IntN(len(w.nodes))] }

// setDisabled disables or enables a user with the command, or with a file.
func (w *sessionWorld) setDisabled(user string, disabled bool) {
	was, err := w.store.Account(user)
	q := api.UserEdit{Disabled: &disabled, External: true}
	if err == nil && w.rand.IntN(2) == 0 {
		_, err = Declared{w.anyNode()}.PutUser(w.Context(), was, edited(was, q), "admin")
	} else {
		_, err = w.anyNode().EditUser(w.Context(), user, q, "admin")
	}
	w.must(err)

	w.disabled[user] = disabled
	for _, l := range w.logins {
		l.ended = l.ended || disabled && l.user == user
	}
}

// logIn starts a session, or gets a refresh token, an access token or a terminal token.
func (w *sessionWorld) logIn(user string) {
	a, r := w.anyNode().access.Authority, httptest.NewRequest(http.MethodGet, "/token?offline_token=true", nil)
	l := &modelLogin{user: user}
	var err error
	switch header := w.starts[user][w.rand.IntN(len(w.starts[user]))]; {
	case header == nil:
		r.TLS = &tls.ConnectionState{VerifiedChains: [][]*x509.Certificate{{{Subject: pkix.Name{CommonName: user}}}}}
		l.kind = "terminal"
		l.secret, _, err = a.TerminalToken(r)
	case header.Get("Authorization") == w.starts[user][1].Get("Authorization") && w.rand.IntN(2) == 0:
		r.Header, l.kind = header, "refresh"
		l.secret, err = refreshToken(a, r)
	case w.rand.IntN(2) == 0:
		r.Header, l.kind = header, "access"
		l.secret, err = issued(a, r, "token")
	default:
		name, secret, _ := (&http.Request{Header: header}).BasicAuth()
		l.kind = "session"
		l.secret, err = a.SignIn(r, name, secret)
	}

	if w.disabled[user] && err != nil {
		return
	}
	w.must(err)
	w.logins = append(w.logins, l)
}

func refreshToken(a *auth.Authority, r *http.Request) (string, error) {
	return issued(a, r, "refresh_token")
}

// issued returns a field of the response of the token service.
func issued(a *auth.Authority, r *http.Request, field string) (string, error) {
	response := httptest.NewRecorder()
	a.ServeHTTP(response, r)
	if response.Code != http.StatusOK {
		return "", errors.New(response.Body.String())
	}
	var body map[string]any
	err := json.Unmarshal(response.Body.Bytes(), &body)
	return fmt.Sprint(body[field]), err
}

// derive signs in with a terminal token, or gets the token of oc with a session.
func (w *sessionWorld) derive(from *modelLogin) {
	a, r := w.anyNode().access.Authority, httptest.NewRequest(http.MethodGet, "/", nil)
	l := &modelLogin{user: from.user}
	var err error
	switch from.kind {
	case "terminal":
		l.kind = "session"
		l.secret, err = a.SignIn(r, "token", from.secret)
	case "session":
		r, _, err = a.Resume(r, from.secret)
		w.must(err)
		l.kind, l.parent = "oc", from
		l.secret, _, err = a.SessionToken(r)
	default:
		return
	}
	w.must(err)
	w.logins = append(w.logins, l)
}

func (w *sessionWorld) signOut(session *modelLogin) {
	w.must(w.anyNode().access.Authority.SignOut(w.Context(), session.secret))
	for _, l := range w.logins {
		l.ended = l.ended || l == session || l.parent == session
	}
}

// use returns the error with which a node rejects a login.
func (w *sessionWorld) use(l *modelLogin) (err error) {
	a, r := w.anyNode().access.Authority, httptest.NewRequest(http.MethodGet, "/", nil)
	switch l.kind {
	case "session":
		if r, _, err = a.Resume(r, l.secret); err != nil {
			return err
		}
	case "refresh":
		form := url.Values{"grant_type": {"refresh_token"}, "refresh_token": {l.secret}}
		r = httptest.NewRequest(http.MethodPost, "/token", strings.NewReader(form.Encode()))
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		_, err = refreshToken(a, r)
		return err
	default:
		r.Header.Set("Authorization", "Bearer "+l.secret)
	}
	_, err = a.Authenticate(r)
	return err
}

func (w *sessionWorld) step() {
	user := []string{"ann", "bob", "Zoe"}[w.rand.IntN(3)]
	action := []string{"disable", "enable", "enable", "log in", "log in", "derive", "sign out", "wait"}[w.rand.IntN(8)]
	w.steps = append(w.steps, action+" "+user)
	var last *modelLogin
	for _, l := range w.logins {
		if l.user == user && !l.ended && (last == nil || w.rand.IntN(2) == 0) {
			last = l
		}
	}

	switch {
	case action == "disable", action == "enable":
		w.setDisabled(user, action == "disable")
	case action == "log in":
		w.logIn(user)
	case action == "derive" && last != nil:
		w.derive(last)
	case action == "sign out" && last != nil && last.kind == "session":
		w.signOut(last)
	case action == "wait":
		w.now = w.now.Add(time.Duration(w.rand.IntN(3000)-1000) * time.Millisecond)
	}
}

func TestDisablingEndsExactlyTheEarlierSessions(t *testing.T) {
	for seed := range uint64(rounds.Of(5, 100)) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			w := newSessionWorld(t, seed)
			for range 150 {
				w.step()
				for i, l := range w.logins {
					if err := w.use(l); (err != nil) != l.ended {
						w.must(fmt.Errorf("login %d (%s of %s) has ended: %t, but gets: %w", i, l.kind, l.user, l.ended, err))
					}
				}
			}
		})
	}
}

func TestNoSessionReturnsWithItsAccount(t *testing.T) {
	for how, leave := range map[string]func(w *sessionWorld, ann meta.Account){
		"disabled by release 1.10": func(w *sessionWorld, ann meta.Account) {
			w.must(w.store.PutAccount(w.Context(), edited(ann, api.UserEdit{Disabled: new(true)})))
			w.setDisabled("ann", false)
		},
		"deleted, and restored from a file": func(w *sessionWorld, ann meta.Account) {
			_, err := w.anyNode().DeleteUser(w.Context(), "ann", "admin")
			w.must(err)
			_, err = Declared{w.anyNode()}.PutUser(w.Context(), meta.Account{}, ann, "admin")
			w.must(err)
		},
	} {
		w := newSessionWorld(t, 0)
		r := httptest.NewRequest(http.MethodGet, "/", nil)
		r.Header = w.starts["ann"][1]
		token, _, err := w.anyNode().access.Authority.SessionToken(r)
		w.must(err)
		access, err := issued(w.anyNode().access.Authority, r, "token")
		w.must(err)
		ann, err := w.store.Account("ann")
		w.must(err)

		leave(w, ann)
		if w.use(&modelLogin{secret: token}) == nil || w.use(&modelLogin{secret: access}) == nil {
			t.Errorf("%s: the old session or access token works", how)
		}
		token, _, err = w.anyNode().access.Authority.SessionToken(r)
		w.must(errors.Join(err, w.use(&modelLogin{secret: token})))
	}
}
