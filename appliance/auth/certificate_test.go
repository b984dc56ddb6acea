package auth_test

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/tls/tlstest"
)

// A ca signs client certificates.
type ca struct {
	tlstest.Pair
	t testing.TB
}

func newCA(t testing.TB) *ca {
	t.Helper()
	return &ca{Pair: tlstest.NewCA(t, "ca"), t: t}
}

// client makes a client with a certificate.
func (c *ca) client(srv *httptest.Server, name string, groups ...string) *http.Client {
	c.t.Helper()
	cert := c.Issue(c.t, tlstest.Client(name, groups...)).TLS()
	t := srv.Client().Transport.(*http.Transport).Clone()
	// Send the certificate even if the server does not list its CA, as any client can.
	t.TLSClientConfig.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		return &cert, nil
	}
	c.t.Cleanup(t.CloseIdleConnections)
	return &http.Client{Transport: t}
}

func TestClientCertificates(t *testing.T) {
	w, trusted, other := newWorld(t), newCA(t), newCA(t)
	w.made("boss", func(a *meta.Account) { a.Admin = true })
	w.grant("system:image-pusher", meta.SubjectUser, "node-1", "team")
	w.grant("registry-viewer", meta.SubjectGroup, "nodes", "shared")
	srv := httptest.NewUnstartedServer(http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		p, err := w.Authenticate(r)
		if err != nil {
			rw.WriteHeader(http.StatusUnauthorized)
			return
		}
		for header, err := range map[string]error{
			"Push": p.Allow(r.Context(), auth.Push, "team/app"), "Pull": p.Allow(r.Context(), auth.Pull, "shared/app"),
			"Admin": p.Allow(r.Context(), auth.Administer, ""),
		} {
			if err == nil {
				rw.Header().Set(header, "yes")
			}
		}
		rw.Header().Set("Who", p.String())
		rw.Header().Set("How", string(p.Method))
	}))
	srv.TLS = &tls.Config{ClientAuth: tls.VerifyClientCertIfGiven, ClientCAs: x509.NewCertPool()}
	srv.TLS.ClientCAs.AddCert(trusted.Cert)
	srv.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelDebug)
	srv.StartTLS()
	defer srv.Close()
	for _, c := range []struct {
		client                 *http.Client
		who, push, pull, admin string
	}{
		{srv.Client(), "", "", "", ""},
		{trusted.client(srv, "node-1", "nodes"), "node-1", "yes", "yes", ""},
		{trusted.client(srv, "node-2", "nodes"), "node-2", "", "yes", ""},
		{trusted.client(srv, "boss"), "boss", "yes", "yes", "yes"},
		{trusted.client(srv, ""), "", "", "", ""},
		{trusted.client(srv, "system:anonymous"), "", "", "", ""},
		{trusted.client(srv, "token:ann"), "", "", "", ""}, // the audit log would show a robot
	} {
		resp, err := c.client.Get(srv.URL)
		w.must(err)
		w.must(resp.Body.Close())
		got := resp.Header
		if got.Get("Who") != c.who || got.Get("Push") != c.push || got.Get("Pull") != c.pull || got.Get("Admin") != c.admin ||
			c.who != "" && got.Get("How") != "certificate" {
			t.Errorf("%+v: %v", c, got)
		}
	}
	if resp, err := other.client(srv, "node-1").Get(srv.URL); err == nil {
		w.must(resp.Body.Close())
		t.Error("a certificate of another CA was accepted")
	}
	// An Authorization header has precedence over a certificate.
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, srv.URL, nil)
	w.must(err)
	req.SetBasicAuth("node-1", "wrong")
	resp, err := trusted.client(srv, "node-1").Do(req)
	w.must(err)
	w.must(resp.Body.Close())
	if resp.StatusCode != http.StatusUnauthorized {
		t.Errorf("a wrong password beside a right certificate: %s", resp.Status)
	}
}

// One node verifies the certificate, and forwards the request to another node.
func TestACertificateThatAnotherNodeVerified(t *testing.T) {
	w, trusted := newWorld(t), newCA(t)
	w.grant("system:image-pusher", meta.SubjectUser, "node-1", "team")
	cert := trusted.Issue(t, tlstest.Template("node-1")).Cert
	shown := httptest.NewRequest(http.MethodPut, "https://"+host+"/v2/", nil)
	shown.TLS = &tls.ConnectionState{PeerCertificates: []*x509.Certificate{cert}}
	if auth.Certificate(shown) != nil {
		t.Error("a certificate counts that nobody verified")
	}
	shown.TLS.VerifiedChains = [][]*x509.Certificate{{cert, trusted.Cert}}
	plain := httptest.NewRequest(http.MethodPut, "http://"+host+"/v2/", nil)
	passed, err := auth.ForwardedRequest(plain, auth.Certificate(shown))
	w.must(err)
	p, err := w.Authenticate(passed)
	w.must(err)
	if p.String() != "node-1" || p.Method != auth.MethodCertificate || p.Allow(t.Context(), auth.Push, "team/app") != nil {
		t.Errorf("there it is %s by %s", p, p.Method)
	}
	if _, err := w.Authenticate(plain); !errors.Is(err, auth.ErrNoCredentials) {
		t.Errorf("the request that nobody vouched for: %v", err)
	}
	if r, err := auth.ForwardedRequest(plain, auth.Certificate(plain)); r != plain || err != nil {
		t.Errorf("without a certificate: %v", err)
	}
	if _, err := auth.ForwardedRequest(plain, []byte("root")); err == nil {
		t.Error("what is no certificate is believed")
	}
	passed.TLS = new(tls.ConnectionState) // on a client's own TLS connection, a forwarded certificate does not count
	if _, err := w.Authenticate(passed); !errors.Is(err, auth.ErrNoCredentials) {
		t.Errorf("on a connection of its own: %v", err)
	}
}
