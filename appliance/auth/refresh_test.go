package auth_test

import (
	"encoding/json"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/auth"
)

// dockerLogin returns the refresh token for a name and a secret.
func (w *world) dockerLogin(name, secret string) string {
	w.t.Helper()
	return w.token(basic(name, secret), url.Values{"offline_token": {"true"}}).RefreshToken
}

// refreshes checks that a refresh token is rejected with a message, or accepted if that is "".
func (w *world) refreshes(token, message string) {
	w.t.Helper()
	got := w.post(url.Values{"grant_type": {"refresh_token"}, "refresh_token": {token}})
	if message == "" {
		w.in(w.bearer(got.Token))
	} else if got.status != http.StatusUnauthorized || !strings.Contains(got.Description, message) {
		w.t.Errorf("status %d, %q; want 401, %q", got.status, got.Description, message)
	}
}

func TestALoginLastsAsLongAsItsToken(t *testing.T) {
	const year = 365 * 24 * time.Hour
	w := newWorld(t)
	till, ci := w.dockerLogin("till", w.robot("till", 0)), w.dockerLogin("ci", w.robot("ci", year))
	ann := w.dockerLogin("ann", w.made("ann"))
	w.refreshes(ann, "")
	w.pass(auth.RefreshLife)
	w.refreshes(ann, "the login has expired")
	if got := w.failures(); len(got) != 1 || got[0].Name != "ann" || !strings.Contains(got[0].Reason, "expired") {
		t.Errorf("recorded %+v, want the expired login of ann", got)
	}
	w.refreshes(ci, "")
	w.pass(10 * year)
	w.refreshes(ci, "the token expired on")
	w.refreshes(till, "")
	w.must(w.store.DeleteToken(t.Context(), "till", ""))
	w.refreshes(till, "revoked")
	w.robot("till", 0)
	w.refreshes(till, "revoked")
}

func TestOnlyTheSecretOfATokenOutlivesTheSigningKey(t *testing.T) {
	w := newWorld(t)
	secret := w.robot("till", 0)
	login := w.dockerLogin("till", secret)
	for _, other := range []string{w.token(basic("till", secret), nil).Token, w.dockerLogin("ann", w.made("ann"))} {
		if got := claimsOf(t, other)["credential"]; got != nil {
			t.Errorf("another token carries %q", got)
		}
	}
	claims := claimsOf(t, login)
	claims["credential"] = auth.TokenPrefix + "wrong"
	wrong, err := w.Sign(claims)
	w.must(err)
	w.refreshes(wrong, "revoked")
	delete(claims, "credential") // as version 1.3 reads it
	signed, err := w.Sign(claims)
	w.must(err)
	w.refreshes(signed, "")

	keys, err := json.Marshal(auth.TokenKeys{Current: auth.NewTokenKey()})
	w.must(err)
	w.cfg.TokenKeys = func() ([]byte, error) { return keys, nil }
	w.restart()
	w.refreshes(signed, "log in again")
	w.refreshes(login, "")
}
