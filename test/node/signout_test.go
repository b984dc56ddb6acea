package node_test

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/test/faketime"
)

// browse sends a request with a session, and with a form if there is one.
func (n *node) browse(session *http.Cookie, method, path string, form url.Values) (*http.Response, string) {
	n.t.Helper()
	return n.ask(method, n.url+path, form.Encode(), func(r *http.Request) {
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		if session != nil {
			r.AddCookie(session)
		}
	})
}

// signIn returns a session of the console.
func (n *node) signIn(name, password string) *http.Cookie {
	n.t.Helper()
	resp, text := n.browse(nil, http.MethodPost, "/console/signin", url.Values{"name": {name}, "password": {password}})
	if len(resp.Cookies()) != 1 {
		n.t.Fatalf("sign in: status %d, %s", resp.StatusCode, text)
	}
	return resp.Cookies()[0]
}

// ocToken returns the token that oc login --web gets with a session.
func (n *node) ocToken(session *http.Cookie) string {
	n.t.Helper()
	sum := sha256.Sum256([]byte("verifier"))
	resp, _ := n.browse(session, http.MethodPost, "/console/oclogin/?"+url.Values{
		"response_type": {"code"}, "redirect_uri": {"http://127.0.0.1:4711/callback"},
		"code_challenge": {base64.RawURLEncoding.EncodeToString(sum[:])}, "code_challenge_method": {"S256"},
	}.Encode(), nil)
	back, err := resp.Location()
	if err != nil {
		n.t.Fatal(err)
	}
	_, text := n.browse(nil, http.MethodPost, "/oauth/token",
		url.Values{"code": {back.Query().Get("code")}, "code_verifier": {"verifier"}})
	var got struct {
		Token string `json:"access_token"`
	}
	if err := json.Unmarshal([]byte(text), &got); err != nil {
		n.t.Fatal(err)
	}
	return got.Token
}

func TestSignOutAndOCLogoutLastOverARestart(t *testing.T) {
	faketime.Parallel(t)
	cfg := appliance.Config{Data: t.TempDir()}
	n := start(t, cfg)
	ended, other := n.signIn("admin", n.password), n.signIn("admin", n.password)
	token := n.ocToken(other)
	n.wantAs(http.StatusOK, token, http.MethodGet, "/v2/", nil)
	n.wantAs(http.StatusOK, token, http.MethodDelete, "/apis/oauth.openshift.io/v1/oauthaccesstokens/"+token, nil)
	n.wantAs(http.StatusNotFound, "", http.MethodDelete, "/apis/oauth.openshift.io/v1/oauthaccesstokens/none", nil)
	if resp, text := n.browse(ended, http.MethodPost, "/console/signout", nil); resp.StatusCode != http.StatusSeeOther {
		t.Fatalf("sign out: %d %s", resp.StatusCode, text)
	}
	for range 2 {
		for session, want := range map[*http.Cookie]int{ended: http.StatusSeeOther, other: http.StatusOK} {
			page, _ := n.browse(session, http.MethodGet, "/console/accounts/", nil)
			form, _ := n.browse(session, http.MethodPost, "/console/teams/-/new", url.Values{"typed": {"No Name"}})
			if page.StatusCode != want || (form.StatusCode == http.StatusSeeOther) != (session == ended) {
				t.Errorf("a page gets %d, and a form %d; want %d", page.StatusCode, form.StatusCode, want)
			}
		}
		n.wantAs(http.StatusUnauthorized, token, http.MethodGet, "/v2/", nil)
		n.wantAs(http.StatusUnauthorized, token, http.MethodGet, "/apis/skerry.dev/v1/status", nil)
		n.stop()
		n = start(t, cfg)
	}
}

func TestEnablingRevivesNoSessionOnAnyNode(t *testing.T) {
	faketime.Parallel(t)
	s, ctx := newAdminClients(t), t.Context()
	ann := s.user(s.root, "ann", api.UserRequest{})
	browser := func(node int) *http.Client {
		jar, err := cookiejar.New(nil)
		s.must(err)
		b := &http.Client{Transport: s.over.Transport, Jar: jar}
		resp, err := b.PostForm(s.urls[node]+"/console/signin", url.Values{"name": {"ann"}, "password": {ann.Password}})
		s.must(err)
		s.must(resp.Body.Close())
		return b
	}
	signedIn := func(b *http.Client, node int) bool {
		resp, err := b.Get(s.urls[node] + "/console/tokens/")
		s.must(err)
		s.must(resp.Body.Close())
		return resp.StatusCode == http.StatusOK && resp.Request.URL.Path == "/console/tokens/"
	}

	session := browser(0)
	for node := range s.urls {
		next := (node + 1) % len(s.urls)
		if !signedIn(session, next) {
			t.Fatalf("a session from right after the enabling does not work on node %d", next)
		}
		_, err := s.client(node, s.root.User, s.root.Password).EditUser(ctx, "ann", api.UserEdit{Disabled: new(true)})
		s.must(err)
		_, err = s.client(next, s.root.User, s.root.Password).EditUser(ctx, "ann", api.UserEdit{Disabled: new(false)})
		s.must(err)
		if signedIn(session, next) {
			t.Errorf("the old session works again on node %d", next)
		}
		session = browser(next)
	}
}

func TestWithoutALoginNobodyIsAuthenticated(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	n.want(http.StatusOK, http.MethodPost,
		"/apis/skerry.dev/v1/grants?role=registry-viewer&kind=Group&subject=system:unauthenticated&on=open", "", nil)
	_, text := n.ask(http.MethodPost, n.url+"/apis/authentication.k8s.io/v1/selfsubjectreviews", "{}", nil)
	if !strings.Contains(text, `"username":"system:anonymous","groups":["system:unauthenticated"]`) {
		t.Errorf("kubectl auth whoami gets %s", text)
	}
}
