package console_test

import (
	"context"
	"crypto/tls"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oauth2-proxy/mockoidc"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
)

// An issuer is an OIDC provider with the user jane, whose name is her email address.
type issuer struct {
	*mockoidc.MockOIDC
	http *http.Client
}

// withIssuer gives the console an OIDC issuer.
func (w *world) withIssuer() *issuer {
	w.Helper()
	certified := httptest.NewTLSServer(http.NotFoundHandler()) // for its certificate
	w.Cleanup(certified.Close)
	m, err := mockoidc.NewServer(nil)
	w.must(err)
	l, err := tls.Listen("tcp", "127.0.0.1:0", certified.TLS)
	w.must(err)
	w.must(m.Start(l, certified.TLS))
	w.Cleanup(func() { _ = m.Shutdown() })
	secret := filepath.Join(w.TempDir(), "secret")
	w.must(os.WriteFile(secret, []byte(m.ClientSecret+"\n"), 0o600))
	o, err := auth.NewOIDC(auth.OIDCConfig{
		Issuer: m.Issuer(), Audience: m.ClientID, UsernameClaim: "email", GroupsClaim: "groups", SecretFile: secret,
		Client: certified.Client(),
	})
	w.must(err)
	w.oidc = auth.Issuers{o}
	ctx, stop := context.WithCancel(context.WithoutCancel(w.Context()))
	ended := make(chan error, 1)
	go func() { ended <- o.Run(ctx) }() // ended by stop
	w.Cleanup(func() {
		stop()
		w.must(<-ended)
	})
	w.restart()
	client := *certified.Client() // a copy, because the console uses the original
	client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return &issuer{m, &client}
}

// answer signs in at the issuer, and returns the address to which it sends the browser.
func (i *issuer) answer(w *world, address string) string {
	w.Helper()
	r, err := http.NewRequestWithContext(w.Context(), http.MethodGet, address, nil)
	w.must(err)
	resp, err := i.http.Do(r)
	w.must(err)
	w.must(resp.Body.Close())
	back, is := strings.CutPrefix(resp.Header.Get("Location"), "https://"+host)
	if !is {
		w.Fatalf("%s answers %s to %q", address, resp.Status, resp.Header.Get("Location"))
	}
	return back
}

// begin presses the OIDC button on the sign-in page, and returns the address to which it redirects.
func (b *browser) begin(to string) string {
	b.Helper()
	for range 30 { // the console waits for the issuer, but not for long
		status, _, head := b.get("/console/signin/oidc?to=" + url.QueryEscape(to))
		if status == http.StatusSeeOther {
			return head.Get("Location")
		}
	}
	b.Fatal("the button does not lead to the issuer")
	return ""
}

func TestSignInWithOIDC(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	i := w.withIssuer()
	w.push("web/shop", "1", "text")
	w.grant("registry-viewer", meta.SubjectGroup, "engineering", "web")
	b := w.browser()
	if _, text, _ := b.get("/console/signin?to=/console/images/web/shop"); !strings.Contains(text,
		`href="/console/signin/oidc?to=%2fconsole%2fimages%2fweb%2fshop"`) {
		t.Errorf("the page has no button for the issuer:\n%s", content(text))
	}
	status, text, head := b.get(i.answer(w, b.begin("/console/images/web/shop")))
	if status != http.StatusSeeOther || head.Get("Location") != "/console/images/web/shop" {
		t.Fatalf("after the sign-in: %d to %q\n%s", status, head.Get("Location"), content(text))
	}
	if status, text, _ := b.get("/console/images/web/shop"); status != http.StatusOK || !strings.Contains(text, "jane") {
		t.Errorf("a page for a group of the issuer: %d\n%s", status, content(text))
	}
}

func TestSignInWithOIDCNeedsTheBrowserThatBegan(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	i := w.withIssuer()
	b := w.browser()
	answer := i.answer(w, b.begin("//elsewhere.example"))
	refused := func(what string, b *browser, path string) {
		t.Helper()
		status, text, _ := b.get(path)
		if status != http.StatusForbidden || !strings.Contains(text, "Try again") || len(b.cookies) > 0 {
			t.Errorf("%s: %d, cookies %v\n%s", what, status, b.cookies, content(text))
		}
	}
	refused("the answer in another browser", w.browser(), answer)
	refused("the answer with another state", b, strings.Replace(answer, "state=", "state=A", 1))
	refused("the answer after a failed one", b, answer)
	if status, _, head := b.get(i.answer(w, b.begin("//elsewhere.example"))); head.Get("Location") != "/console/" {
		t.Errorf("a sign-in for another site: %d to %q", status, head.Get("Location"))
	}
	if status, _, _ := b.get("/console/signin/other"); status != http.StatusNotFound {
		t.Errorf("a server that is not set up: %d", status)
	}
	at, err := url.Parse(b.begin("/console/"))
	w.must(err)
	denied := url.Values{"state": {at.Query().Get("state")}, "error": {"access_denied"}}
	status, text, _ := b.get("/console/signin/oidc?" + denied.Encode())
	if status != http.StatusForbidden || !strings.Contains(text, "have no access to this registry") {
		t.Errorf("after a refusal by the issuer: %d\n%s", status, content(text))
	}
}
