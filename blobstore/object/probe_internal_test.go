package object

import (
	"encoding/pem"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/blobstore"
)

func openAt(t *testing.T, endpoint, ca string) *Store {
	s, err := Open(t.Context(), Config{
		Kind: "s3", Bucket: "images", Endpoint: endpoint, CA: ca, KeyID: "k", Key: "s",
		Staging: blobstore.Config{Dir: t.TempDir(), Reserve: -1},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s
}

func TestSignedURLsHaveTheHostThatAllClientsSend(t *testing.T) {
	for endpoint, want := range map[string]string{
		"https://s3.example:443":    "https://s3.example",
		"http://S3.example:80/Base": "http://s3.example/Base",
		"https://[::1]:443/":        "https://[::1]",
		"https://s3.example:80":     "https://s3.example:80",
		"http://s3.example:443":     "http://s3.example:443",
	} {
		r := httptest.NewRequest(http.MethodGet, "/", nil)
		to, err := openAt(t, endpoint, "").Redirect(r, digest.FromString("x")) // sends no request
		if err != nil || !strings.HasPrefix(to, want+"/images/") {
			t.Errorf("%s: redirect to %s, want %s: %v", endpoint, to, want, err)
		}
	}
}

func TestClientsAreRedirectedOnlyWhileSignedURLsWork(t *testing.T) {
	const denied = "<Error><Code>AccessDenied</Code><Message>By policy.\nRequest 7</Message></Error>"
	for name, c := range map[string]struct {
		status int // 0 closes the connection
		body   string
		times  int64
		all    bool // requests of the registry fail, too
		want   string
	}{
		"policy":         {status: 403, body: denied, times: 9, want: "AccessDenied (403): By policy;"},
		"login page":     {status: 200, body: "<html>", times: 9, want: "not the requested object"},
		"no response":    {times: 9, want: "EOF"},
		"single failure": {status: 503, times: 1},
		"outage":         {status: 403, body: denied, times: 9, all: true},
	} {
		t.Run(name, func(t *testing.T) {
			var failures atomic.Int64
			server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				switch {
				case !c.all && r.Header.Get("Authorization") != "", failures.Add(-1) < 0:
					_, _ = io.WriteString(w, `{"format":1,"owner":"us"}`)
				case c.status == 0:
					panic(http.ErrAbortHandler)
				default:
					w.WriteHeader(c.status)
					_, _ = io.WriteString(w, c.body)
				}
			}))
			defer server.Close()
			ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
			s := openAt(t, server.URL, string(ca))
			check := func(when, want string) {
				to := s.TryRedirect(httptest.NewRequest(http.MethodGet, "/", nil), digest.FromString("x"))
				err := s.RedirectErr()
				if (to != "") != (want == "") || (err == nil) != (want == "") {
					t.Fatalf("%s: redirect to %q: %v", when, to, err)
				}
				if err != nil && (!strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "X-Amz")) {
					t.Errorf("%s: %v, want %q and no signature", when, err, want)
				}
			}
			failures.Store(c.times)
			check("first pull", c.want)
			failures.Store(0)
			s.ProbeRedirect(t.Context())
			check("after the repair", "")
			failures.Store(c.times)
			s.ProbeRedirect(t.Context())
			check("after a relapse", c.want)
		})
	}
}
