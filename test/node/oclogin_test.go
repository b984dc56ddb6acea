package node_test

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/test/faketime"
)

// The requests are those of oc login --username.
func TestOCLogsInWithAPassword(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	_, text := n.ask(http.MethodGet, n.url+"/.well-known/oauth-authorization-server", "", nil)
	var server struct {
		Issuer    string
		Authorize string `json:"authorization_endpoint"`
		Token     string `json:"token_endpoint"`
	}
	if err := json.Unmarshal([]byte(text), &server); err != nil {
		t.Fatal(err)
	}
	back, verifier := server.Issuer+"/oauth/token/implicit", strings.Repeat("v", 43)
	sum := sha256.Sum256([]byte(verifier))
	authorize := server.Authorize + "?" + url.Values{
		"client_id": {"openshift-challenging-client"}, "response_type": {"code"}, "redirect_uri": {back},
		"code_challenge": {base64.RawURLEncoding.EncodeToString(sum[:])}, "code_challenge_method": {"S256"},
	}.Encode()

	login := func(r *http.Request) { r.SetBasicAuth("admin", n.password) }
	if resp, _ := n.ask(http.MethodGet, authorize, "", nil); resp.StatusCode != http.StatusUnauthorized ||
		!strings.HasPrefix(resp.Header.Get("WWW-Authenticate"), "Basic realm=") {
		t.Errorf("without a login: status %d, %v; want a challenge", resp.StatusCode, resp.Header)
	}
	for name, change := range map[string]func(*http.Request){
		"a page that sends the browser here": func(r *http.Request) { r.Header.Del("X-Csrf-Token") },
		"another place for the code": func(r *http.Request) {
			r.URL.RawQuery = strings.Replace(r.URL.RawQuery, "implicit", "other", 1)
		},
	} {
		resp, _ := n.ask(http.MethodGet, authorize, "", func(r *http.Request) { login(r); change(r) })
		if resp.StatusCode != http.StatusBadRequest {
			t.Errorf("%s: status %d, want 400", name, resp.StatusCode)
		}
	}
	resp, _ := n.ask(http.MethodGet, authorize, "", login)
	location, err := resp.Location()
	if err != nil || !strings.HasPrefix(location.String(), back+"?code=") {
		t.Fatalf("status %d, location %v, %v", resp.StatusCode, location, err)
	}

	exchange := func(verifier string) (int, string) {
		form := url.Values{"code": {location.Query().Get("code")}, "code_verifier": {verifier}}
		resp, text := n.ask(http.MethodPost, server.Token, form.Encode(), func(r *http.Request) {
			r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		})
		return resp.StatusCode, text
	}
	if status, text := exchange("stolen"); status != http.StatusBadRequest {
		t.Errorf("another client gets status %d: %s", status, text)
	}
	_, text = exchange(verifier)
	var got struct {
		Token string `json:"access_token"`
	}
	if err := json.Unmarshal([]byte(text), &got); err != nil || got.Token == "" {
		t.Fatalf("answer %s, %v", text, err)
	}
	if status, text := exchange(verifier); status != http.StatusBadRequest {
		t.Errorf("the second use of the code gets status %d: %s", status, text)
	}
	who := n.url + "/apis/authentication.k8s.io/v1/selfsubjectreviews"
	_, text = n.ask(http.MethodPost, who, "{}", func(r *http.Request) {
		r.Header.Set("Authorization", "Bearer "+got.Token)
	})
	if !strings.Contains(text, `"username":"admin"`) {
		t.Errorf("the token belongs to %s", text)
	}

	// oc registry login gives podman the token with a name that is always the same.
	resp, text = n.ask(http.MethodGet, n.url+"/v2/_token?scope=repository:team/app:push", "", func(r *http.Request) {
		r.SetBasicAuth("user", got.Token)
	})
	if resp.StatusCode != http.StatusOK {
		t.Errorf("podman gets status %d: %s", resp.StatusCode, text)
	}
}

// The requests are those of oc login --web, and of the browser that it opens.
func TestOCLogsInWithABrowser(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	verifier := strings.Repeat("v", 43)
	sum := sha256.Sum256([]byte(verifier))
	resp, text := n.ask(http.MethodGet, n.url+"/oauth/authorize?"+url.Values{
		"client_id": {"openshift-cli-client"}, "response_type": {"code"}, "redirect_uri": {"http://127.0.0.1:4711/callback"},
		"code_challenge": {base64.RawURLEncoding.EncodeToString(sum[:])}, "code_challenge_method": {"S256"},
	}.Encode(), "", nil)
	page, err := resp.Location()
	if err != nil {
		t.Fatalf("status %d, %s, %v; want the page of the console", resp.StatusCode, text, err)
	}
	form := func(r *http.Request) { r.Header.Set("Content-Type", "application/x-www-form-urlencoded") }
	resp, text = n.ask(http.MethodPost, n.url+"/console/signin",
		url.Values{"name": {"admin"}, "password": {n.password}}.Encode(), form)
	if len(resp.Cookies()) != 1 {
		t.Fatalf("sign in: status %d, %s", resp.StatusCode, text)
	}
	session := resp.Cookies()[0]
	resp, text = n.ask(http.MethodPost, page.String(), "", func(r *http.Request) { form(r); r.AddCookie(session) })
	back, err := resp.Location()
	if err != nil || back.Host != "127.0.0.1:4711" {
		t.Fatalf("status %d, %s, location %v, %v; want the address of oc", resp.StatusCode, text, back, err)
	}
	_, text = n.ask(http.MethodPost, n.url+"/oauth/token",
		url.Values{"code": {back.Query().Get("code")}, "code_verifier": {verifier}}.Encode(), form)
	if !strings.Contains(text, `"access_token":"`) {
		t.Errorf("oc gets %s", text)
	}
}
