package auth_test

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"testing"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
)

// newRotatingWorld returns a world whose Authority reads the stored token keys.
func newRotatingWorld(t *testing.T) *world {
	w := newWorld(t)
	w.cfg.TokenKeys = func() ([]byte, error) { return w.store.SecretOrNil(auth.TokenKeysSecret) }
	w.restart()
	return w
}

func (w *world) storeKeys(keys auth.TokenKeys) {
	w.t.Helper()
	doc, err := json.Marshal(keys)
	w.must(err)
	w.storeKeysAs(doc)
}

func (w *world) storeKeysAs(doc []byte) {
	w.t.Helper()
	was, err := w.store.SecretOrNil(auth.TokenKeysSecret)
	w.must(err)
	w.must(w.store.SwapSecrets(w.t.Context(), []meta.SecretSwap{{Name: auth.TokenKeysSecret, Was: was, Value: doc}}, ""))
}

// issued has one credential of each kind that a token key protects.
type issued struct{ access, refresh, session, cookie string }

// issueAll returns each kind of signed credential for ann.
func (w *world) issueAll(secret string) (i issued) {
	w.t.Helper()
	const name = "ann"
	got := w.token(basic(name, secret), url.Values{"offline_token": {"true"}})
	i.access, i.refresh, i.cookie = got.Token, got.RefreshToken, w.signIn(name, secret)
	var err error
	i.session, _, err = w.SessionToken(request(basic(name, secret)))
	w.must(err)
	return i
}

// accepts checks that all credentials are valid, or that all have expired.
func (w *world) accepts(i issued, valid bool) {
	w.t.Helper()
	want, status := auth.ErrExpired, http.StatusUnauthorized
	if valid {
		want, status = nil, http.StatusOK
	}
	_, access := w.bearer(i.access)
	_, session := w.bearer(i.session)
	_, cookie := w.resumed(i.cookie)
	if !errors.Is(access, want) || !errors.Is(session, want) || !errors.Is(cookie, want) {
		w.t.Errorf("access token: %v, session token: %v, cookie: %v; want %v", access, session, cookie, want)
	}
	if got := w.post(url.Values{"grant_type": {"refresh_token"}, "refresh_token": {i.refresh}}); got.status != status {
		w.t.Errorf("refresh token: status %d, want %d", got.status, status)
	}
}

func TestCredentialsLastAsLongAsTheirKey(t *testing.T) {
	w := newRotatingWorld(t)
	secret, robot := w.made("ann"), w.robot("ci", 0)
	first := w.issueAll(secret)
	next := auth.NewTokenKey()
	w.storeKeys(auth.TokenKeys{Current: next, Retired: []auth.TokenKey{{}}})
	second := w.issueAll(secret)
	for _, keys := range []auth.TokenKeys{
		{Next: &next}, // as on a node that has not applied the switch yet
		{Current: next, Retired: []auth.TokenKey{{}}},
	} {
		w.storeKeys(keys)
		w.restart()
		w.accepts(first, true)
		w.accepts(second, true)
	}

	w.storeKeys(auth.TokenKeys{Current: next})
	w.accepts(first, false) // the Authority has cached these
	w.accepts(second, true)
	w.storeKeys(auth.TokenKeys{Current: auth.NewTokenKey()})
	for range 200 { // a fleet behind one address must not reach a limit
		w.accepts(second, false)
	}
	w.restart()
	w.accepts(first, false)
	w.accepts(second, false)
	w.accepts(w.issueAll(secret), true)
	w.in(w.bearer(robot))
	if got := len(w.failures()); got != 203 { // clients replace the other credentials by themselves
		t.Errorf("%d failed logins were reported, want only the 203 with a refresh token", got)
	}
}

func TestARunningRequestGetsNoTokenForADroppedKey(t *testing.T) {
	w := newRotatingWorld(t)
	who := w.in(w.bearer(w.issueAll(w.made("ann")).session))
	w.must(w.IssueFor(who))
	w.storeKeys(auth.TokenKeys{Current: auth.NewTokenKey()})
	if err := w.IssueFor(who); !errors.Is(err, auth.ErrExpired) {
		t.Errorf("got %v, want ErrExpired", err)
	}
}

func TestOnlyItsOwnProcessAcceptsATemporaryKey(t *testing.T) {
	w := newRotatingWorld(t)
	secret := w.made("ann")
	original := w.issueAll(secret)
	w.cfg.Temporary = new(auth.NewTokenKey())
	w.restart()
	ofCopy := w.issueAll(secret)
	w.accepts(original, true)
	w.accepts(ofCopy, true)
	w.cfg.Temporary = nil
	w.restart()
	w.accepts(ofCopy, false)
}

func TestUnreadableKeysReviveNoEarlierOne(t *testing.T) {
	w := newRotatingWorld(t)
	first := w.issueAll(w.made("ann"))
	w.storeKeysAs([]byte("{"))
	if _, err := w.bearer(first.access); err == nil {
		t.Error("a token was accepted")
	}
}
