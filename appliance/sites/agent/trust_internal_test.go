package agent

import (
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/meta/metatest"
)

func TestOnlyAFreshAnswerOfTheCentreNamesItsCA(t *testing.T) {
	private, public, err := bundle.NewKey()
	otherPrivate, otherPublic, failed := bundle.NewKey()
	if err != nil || failed != nil {
		t.Fatal(err, failed)
	}
	for _, c := range []struct {
		name            string
		private, public []byte
		nonce, signed   string // nonce is added to the nonce of the request
		want            error
	}{
		{"the centre", private, public, "", "the CA", nil},
		{"another centre", otherPrivate, otherPublic, "", "the CA", errStranger},
		{"another signer", otherPrivate, public, "", "the CA", errStranger},
		{"an earlier answer", private, public, "earlier", "the CA", errStranger},
		{"a changed answer", private, public, "", "another CA", errStranger},
	} {
		centre := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			var q sites.TrustRequest
			if err := json.NewDecoder(r.Body).Decode(&q); err != nil || r.Header.Get("Authorization") != "" {
				t.Errorf("the request has the headers %v: %v", r.Header, err)
			}
			q.Nonce += c.nonce
			signature, _ := bundle.SignText(string(c.private), sites.Trust{CA: c.signed}.Text(q))
			_ = json.NewEncoder(w).Encode(sites.Trust{CA: "the CA", PublicKey: string(c.public), Signature: signature})
		}))
		l := &Login{Site: "ship", URL: centre.URL, Secret: "secret", CentreKey: sites.HashKey(string(public))}
		ca, _, err := askTrust(t.Context(), nil, l)
		if !errors.Is(err, c.want) || (ca == "the CA") != (c.want == nil) {
			t.Errorf("%s: got %q and %v, want %v", c.name, ca, err, c.want)
		}
		centre.Close()
	}
}

func TestASiteAsksOnceForEachNewCA(t *testing.T) {
	private, public, err := bundle.NewKey()
	if err != nil {
		t.Fatal(err)
	}
	var served atomic.Pointer[string]
	var asked atomic.Int64
	centre := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked.Add(1)
		var q sites.TrustRequest
		_ = json.NewDecoder(r.Body).Decode(&q) // otherwise the signature is wrong
		answer := sites.Trust{CA: *served.Load(), PublicKey: string(public)}
		answer.Signature, _ = bundle.SignText(string(private), answer.Text(q))
		_ = json.NewEncoder(w).Encode(answer)
	}))
	defer centre.Close()
	a := New(Config{Meta: metatest.Open(t), Log: slog.New(slog.DiscardHandler)})
	p := &reconcilePass{login: &Login{Site: "ship", URL: centre.URL, CA: "old", CentreKey: sites.HashKey(string(public))}}
	if err := a.putLogin(t.Context(), loginSecret, p.login); err != nil {
		t.Fatal(err)
	}
	for n, c := range []struct{ own, served string }{
		{"old", "old"}, {"old next", "old next"}, {"next", "next"}, {"third", "third, and that of a proxy"},
	} {
		served.Store(&c.served)
		for range 2 {
			a.followRotation(t.Context(), p, sites.State{CA: sites.CAMark(c.own)})
		}
		if l, err := a.login(loginSecret); err != nil || l.CA != c.served || asked.Load() != int64(n) {
			t.Fatalf("after %d requests, the site trusts %q (%v); want %d and %q", asked.Load(), p.login.CA, err, n, c.served)
		}
	}
}
