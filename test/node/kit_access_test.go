package node_test

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/meta"
)

// robot makes a robot with roles, "role on pattern" each, and returns its secret.
func (n *node) robot(name string, grants ...string) string {
	n.t.Helper()
	secret, err := n.client().AddToken(n.t.Context(), name, api.TokenRequest{Expires: time.Now().Add(time.Hour)})
	if err != nil {
		n.t.Fatal(err)
	}
	for _, g := range grants {
		n.grant(meta.SubjectToken, name, g)
	}
	return secret
}

// awaitTokens waits until the clock has reached the creation of each token. Each command advances the time of the log
// by a millisecond, so on a fast disk that time can be ahead. A token does not see activities from before its creation.
func (n *node) awaitTokens() {
	n.t.Helper()
	tokens, err := n.client().Tokens(n.t.Context())
	if err != nil {
		n.t.Fatal(err)
	}
	for _, token := range tokens {
		<-time.After(time.Until(token.Created))
	}
}

func (n *node) grant(kind meta.SubjectKind, subject, grant string) {
	n.t.Helper()
	role, on, _ := strings.Cut(grant, " on ")
	if err := n.client().Grant(n.t.Context(), api.Grant{Role: role, Kind: kind, Subject: subject, On: on}); err != nil {
		n.t.Fatal(err)
	}
}

// A reply is a response that was read.
type reply struct {
	status int
	head   http.Header
	body   string
}

// has checks the body, if it is not "*", and headers whose names and values alternate.
func (r reply) has(t *testing.T, body string, headers ...string) {
	t.Helper()
	if body != "*" && r.body != body {
		t.Errorf("body %.300q, want %.300q", r.body, body)
	}
	for i := 0; i < len(headers); i += 2 {
		if got := r.head.Get(headers[i]); got != headers[i+1] {
			t.Errorf("%s: %q, want %q", headers[i], got, headers[i+1])
		}
	}
}

// doAs sends a request with a bearer; "" sends none.
func (n *node) doAs(bearer, method, path string, body []byte) reply {
	n.t.Helper()
	req, err := http.NewRequestWithContext(n.t.Context(), method, n.url+path, bytes.NewReader(body))
	if err != nil {
		n.t.Fatal(err)
	}
	if bearer != "" {
		req.Header.Set("Authorization", "Bearer "+bearer)
	}
	req.Header.Set("Content-Type", manifestType)
	resp, err := n.over.Do(req)
	if err != nil {
		n.t.Fatal(err)
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		n.t.Fatal(err)
	}
	return reply{resp.StatusCode, resp.Header, string(b)}
}

// wantAs wants a status of a request with a bearer.
func (n *node) wantAs(status int, bearer, method, path string, body []byte) reply {
	n.t.Helper()
	got := n.doAs(bearer, method, path, body)
	if got.status != status {
		n.t.Errorf("%s %s: status %d, want %d: %s", method, path, got.status, status, got.body)
	}
	return got
}

// token gets a token of /token with a bearer, or anonymously.
func (n *node) token(bearer string, scopes ...string) string {
	n.t.Helper()
	q := url.Values{"service": {strings.TrimPrefix(n.url, "http://")}, "scope": scopes}
	var t struct{ Token string }
	if err := json.Unmarshal([]byte(n.wantAs(200, bearer, "GET", "/token?"+q.Encode(), nil).body), &t); err != nil {
		n.t.Fatal(err)
	}
	return t.Token
}
