package auth_test

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/auth"
)

// withOAuth gives the cluster an OAuth server, which issues a token for ann with limited scopes.
func (n *neighbour) withOAuth(t *testing.T) {
	t.Helper()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		verifier := sha256.Sum256([]byte(r.PostFormValue("code_verifier")))
		if r.PostFormValue("client_id") != n.oauth.ID || r.PostFormValue("client_secret") != n.oauth.Secret ||
			r.PostFormValue("code") != "code for "+base64.RawURLEncoding.EncodeToString(verifier[:]) {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(map[string]any{"access_token": tokenOf("scoped-ann"), "token_type": "Bearer"})
	}))
	t.Cleanup(s.Close)
	n.oauth = auth.OAuthClient{
		ID: "system:serviceaccount:skerry:skerry", Secret: "the token of the service account", SecretInForm: true,
		AuthURL: s.URL + "/authorize", TokenURL: s.URL + "/token", Scopes: []string{"user:info", "user:check-access"},
		HTTP: s.Client(),
	}
}

// begin starts a sign-in, and returns the callback request of a successful one.
func (w *world) begin() (answer *http.Request, sealed string) {
	w.t.Helper()
	address, sealed, err := w.BeginSignIn(w.t.Context(), "openshift", "https://"+host+"/back", "/there")
	w.must(err)
	at, err := url.Parse(address)
	w.must(err)
	answer = request("")
	answer.URL.RawQuery = url.Values{
		"state": {at.Query().Get("state")}, "code": {"code for " + at.Query().Get("code_challenge")},
	}.Encode()
	return answer, sealed
}

func TestSignInWithOpenShift(t *testing.T) {
	w, n := withNeighbour(t)
	if all := w.SignInServers(); len(all) > 0 {
		t.Errorf("there are servers: %v", all)
	}
	n.withOAuth(t)
	n.may["ann team/app"] = auth.Push
	answer, sealed := w.begin()
	session, to, err := w.FinishSignIn(answer, "openshift", sealed)
	w.must(err)
	if to != "/there" {
		t.Errorf("the sign-in leads to %q", to)
	}
	for range 2 { // the second round uses the cached login
		// A client may do nothing with the token, because its scopes only let this registry ask for ann's permissions.
		w.wants(w.in(w.bearer(tokenOf("scoped-ann"))), auth.Push, "team/app", auth.ErrDenied)
		ann := w.in(w.resumed(session))
		w.wants(ann, auth.Push, "team/app", nil)
		w.wants(ann, auth.Delete, "team/app", auth.ErrDenied)
	}
	n.gone = true
	w.pass(time.Minute)
	w.out(w.resumed(session))
}

func TestSignInAtAServerNeedsItsBeginning(t *testing.T) {
	w, n := withNeighbour(t)
	n.withOAuth(t)
	for what, change := range map[string]func(r *http.Request, sealed string) (server, kept string){
		"another server": func(_ *http.Request, sealed string) (string, string) { return "oidc", sealed },
		"no cookie":      func(*http.Request, string) (string, string) { return "openshift", "" },
		"the cookie of a session": func(*http.Request, string) (string, string) {
			return "openshift", w.signIn("ann", w.made("ann"))
		},
		"no state": func(r *http.Request, sealed string) (string, string) {
			r.URL.RawQuery = "code=good"
			return "openshift", sealed
		},
		"a late answer": func(_ *http.Request, sealed string) (string, string) {
			w.pass(10 * time.Minute)
			return "openshift", sealed
		},
	} {
		answer, sealed := w.begin()
		server, kept := change(answer, sealed)
		if session, _, err := w.FinishSignIn(answer, server, kept); !errors.Is(err, auth.ErrAttempt) || session != "" {
			t.Errorf("%s: %q, %v", what, session, err)
		}
	}
	answer, sealed := w.begin()
	answer.URL.RawQuery = strings.Replace(answer.URL.RawQuery, "code+for", "another", 1)
	if session, _, err := w.FinishSignIn(answer, "openshift", sealed); err == nil || session != "" {
		t.Errorf("with a wrong code: %q", session)
	}
}
