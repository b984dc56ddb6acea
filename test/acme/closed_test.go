//go:build acme

package acme

import (
	"bytes"
	"crypto/rsa"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"skerry.dev/skerry/test/await"
	"skerry.dev/skerry/test/skerry"
)

// Made-up secrets, in base64.
const (
	rightSecret = "cmlnaHQtcmlnaHQtcmlnaHQtcmlnaHQtcmlnaHQtcmlnaHQt"
	wrongSecret = "d3Jvbmctd3Jvbmctd3Jvbmctd3Jvbmctd3Jvbmctd3Jvbmct"
)

// write writes a file into the directory of p, and returns its path.
func (p *pebble) write(name, text string) string {
	p.t.Helper()
	path := filepath.Join(p.dir, name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		p.t.Fatal(err)
	}
	return path
}

// named waits until the status of a name has some words.
func named(t *testing.T, s *skerry.Server, name, words string) {
	t.Helper()
	eventually(t, words, func() error {
		got := trouble(t, s, name)
		return want(strings.Contains(got, words), "only: "+got)
	})
}

// mended reloads, waits for a certificate for name, and checks that the log has no secret.
func mended(t *testing.T, p *pebble, s *skerry.Server, name string) {
	t.Helper()
	if err := syscall.Kill(s.PID(), syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}
	eventually(t, name, func() error { return trusted(s, name, p.roots()) })
	if log := s.Log(); strings.Contains(log, rightSecret) || strings.Contains(log, wrongSecret) {
		t.Error("the log has a secret")
	}
}

func TestAnExternalAccountIsReadFromItsFile(t *testing.T) {
	t.Parallel()
	p := newPebble(t, long)
	p.accounts = map[string]string{"ours": rightSecret}
	p.start()
	s := skerry.Start(t, p.options("--name", "a.example"))
	named(t, s, "a.example", "set acme-eab-id")
	s.Stop()
	s.Options.Args = append(s.Options.Args, "--acme-eab-id", "ours", "--acme-eab-key-file", p.write("eab", wrongSecret))
	s.Restart()
	named(t, s, "a.example", "unauthorized")
	p.write("eab", "\ufeff"+rightSecret+"\r\n")
	mended(t, p, s, "a.example")
}

func TestEachExternalAccountIsRegisteredOnce(t *testing.T) {
	t.Parallel()
	p := newPebble(t, long)
	p.accounts = map[string]string{"old": rightSecret, "new": rightSecret}
	p.start()
	key := p.write("eab", rightSecret)
	data := t.TempDir()
	for i, step := range []struct {
		id       string
		accounts int
	}{{"old", 1}, {"new", 2}, {"new", 2}, {"old", 2}, {"", 2}} {
		name := fmt.Sprintf("n%d.example", i)
		o := p.options("--name", name)
		o.Data = data
		if step.id != "" {
			o.Args = append(o.Args, "--acme-eab-id", step.id, "--acme-eab-key-file", key)
		}
		s := skerry.Start(t, o)
		eventually(t, name, func() error { return trusted(s, name, p.roots()) })
		s.Stop()
		log := readFile(t, filepath.Join(p.dir, "pebble.log"))
		if n := bytes.Count(log, []byte("accounts in memory")); n != step.accounts {
			t.Fatalf("start %d with the key ID %q: %d accounts, want %d", i, step.id, n, step.accounts)
		}
	}
}

// knot starts a DNS server for site.example, which pebble asks from then on. The challenges of alias.site.example are
// in a zone of their own. A wildcard alias covers those of all other names.
func (p *pebble) knot() {
	p.t.Helper()
	n := await.FreePorts(p.t, 1)[0]
	const zone = "$TTL 10\n@ SOA ns root 1 60 60 60 1\n@ NS ns\nns A 127.0.0.1\n"
	p.write("site.example.zone", zone+"_acme-challenge.alias CNAME alias.proofs.example.\n"+
		"* CNAME balancer.provider.example.\n")
	p.write("proofs.example.zone", zone)
	p.program("/usr/sbin/knotd", "-c", p.write("knot.conf", fmt.Sprintf(`server:
  rundir: %[1]s
  listen: 127.0.0.1@%[2]d
database:
  storage: %[1]s
key:
  - id: skerry
    algorithm: hmac-sha256
    secret: %[3]s
acl:
  - id: txt
    key: skerry
    action: update
    update-type: [TXT]
template:
  - id: default
    storage: %[1]s
    acl: txt
zone:
  - domain: site.example
  - domain: proofs.example
`, p.dir, n, rightSecret)))
	p.dns = port(n)
	eventually(p.t, "knot answers", func() error {
		out, err := p.records("proofs.example")
		return want(err == nil && strings.Contains(out, "SOA"), out)
	})
}

// records returns the content of a zone of knot.
func (p *pebble) records(zone string) (string, error) {
	socket := filepath.Join(p.dir, "knot.sock")
	out, err := exec.Command("/usr/sbin/knotc", "-s", socket, "zone-read", zone).CombinedOutput()
	return string(out), err
}

func TestDNSProvesAWildcard(t *testing.T) {
	t.Parallel()
	p := newPebble(t, long)
	p.knot()
	p.start()
	o := p.options("--name", "*.site.example", "--name", "alias.site.example", "--name", "a.elsewhere.example",
		"--acme-dns-server", p.dns, "--acme-dns-wait", "1s",
		"--acme-dns-key-file", p.write("tsig", "# hmac-sha256:skerry:"+wrongSecret+"\nkey:\n"))
	o.Listen = "" // the ACME server cannot reach the registry
	s := skerry.Start(t, o)
	named(t, s, "*.site.example", "must know the key")
	named(t, s, "a.elsewhere.example", "has no zone")
	named(t, s, "alias.site.example", "in the zone proofs.example.")
	p.write("tsig", "key \"skerry\" {\n\talgorithm hmac-sha256;\n\tsecret \""+rightSecret+"\";\n};\n")
	mended(t, p, s, "any.site.example")
	if out, err := p.records("site.example"); err != nil || strings.Contains(out, "TXT") {
		t.Errorf("the record stays: %v\n%s", err, out)
	}
}

func TestAddressesAreCertifiedOnRequest(t *testing.T) {
	for _, challenge := range []string{"http-01", "tls-alpn-01"} {
		t.Run(challenge, func(t *testing.T) {
			t.Parallel()
			p := newPebble(t, long)
			p.start()
			o := p.options("--name", "127.0.0.1", "--acme-addresses")
			if challenge == "http-01" {
				o.Args, o.Listen = append(o.Args, "--acme-http", port(p.http)), ""
			}
			s := skerry.Start(t, o)
			eventually(t, "the address", func() error { return trusted(s, "127.0.0.1", p.roots()) })
		})
	}
}

// Debian's pebble knows no profiles, and takes any key. So a proxy offers a profile, and records the requests.
func TestRSAKeysAndTheProfileReachTheServer(t *testing.T) {
	t.Parallel()
	p := newPebble(t, long)
	p.start()
	var mu sync.Mutex // guards sent
	var sent []byte
	proxy := &httputil.ReverseProxy{Transport: p.client().Transport, Rewrite: func(r *httputil.ProxyRequest) {
		r.Out.URL.Scheme, r.Out.URL.Host = "https", p.listen
	}}
	front := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/dir" {
			w.Header().Set("Content-Type", "application/json")
			_, _ = fmt.Fprintf(w, `{"newNonce":"https://%[1]s/nonce-plz","newAccount":"https://%[1]s/sign-me-up",
				"newOrder":"https://%[1]s/order-plz","meta":{"profiles":{"short":""}}}`, r.Host)
			return
		}
		body, _ := io.ReadAll(r.Body)
		var signed struct{ Protected, Payload string }
		_ = json.Unmarshal(body, &signed) // some requests have no body
		mu.Lock()
		sent, _ = base64.RawURLEncoding.AppendDecode(sent, []byte(signed.Protected))
		sent, _ = base64.RawURLEncoding.AppendDecode(sent, []byte(signed.Payload))
		mu.Unlock()
		r.Body = io.NopCloser(bytes.NewReader(body))
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(front.Close)
	o := skerry.Options{Listen: port(p.tls), Args: []string{
		"--tls", "acme", "--name", "a.example", "--acme-key-type", "rsa2048", "--acme-profile", "short",
		"--acme-directory", front.URL + "/dir", "--acme-ca", p.write("front.pem", string(readFile(t, p.ca))),
	}}
	s := skerry.Start(t, o)
	named(t, s, "a.example", "set acme-ca")
	p.write("front.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: front.Certificate().Raw})))
	mended(t, p, s, "a.example")
	if _, ok := shown(t, s, "a.example").PublicKey.(*rsa.PublicKey); !ok {
		t.Error("the certificate has no RSA key")
	}
	mu.Lock()
	defer mu.Unlock()
	if text := string(sent); !strings.Contains(text, `"profile":"short"`) || strings.Contains(text, `"ES256"`) {
		t.Errorf("requests: %s", text)
	}
}

func readFile(t *testing.T, path string) []byte {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return b
}
