package tls_test

import (
	"bytes"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"log/slog"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/tls"
)

// A workshop makes chains of a leaf and an intermediate, always with the same two keys.
type workshop struct {
	root, middle *issuer
	leaf         *issuer // only its key counts
	key          []byte
}

func newWorkshop(t *testing.T) workshop {
	w := workshop{root: newIssuer(t, "root"), middle: newIssuer(t, "middle"), leaf: newIssuer(t, "leaf")}
	der, err := x509.MarshalPKCS8PrivateKey(w.leaf.key)
	if err != nil {
		t.Fatal(err)
	}
	w.key = pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})
	return w
}

func (w workshop) chain(change func(leaf, middle *x509.Certificate)) (leafPEM, middlePEM []byte) {
	begin, end := time.Now().Add(-100*day), time.Now().Add(300*day)
	leaf := &x509.Certificate{DNSNames: []string{"localhost"}, NotBefore: begin, NotAfter: end}
	middle := &x509.Certificate{
		Subject: pkix.Name{CommonName: "middle"}, IsCA: true, BasicConstraintsValid: true, NotBefore: begin, NotAfter: end,
	}
	change(leaf, middle)
	leafPEM, _ = w.middle.sign(leaf, w.middle.cert, &w.leaf.key.PublicKey)
	middlePEM, _ = w.root.sign(middle, w.root.cert, &w.middle.key.PublicKey)
	return leafPEM, middlePEM
}

func TestANewChainForTheSameLeafIsShown(t *testing.T) {
	w := newWorkshop(t)
	leaf, ending := w.chain(func(_, middle *x509.Certificate) { middle.NotAfter = time.Now().Add(day) })
	_, fresh := w.chain(func(_, _ *x509.Certificate) {})
	cfg, dir, _ := files(t, slices.Concat(leaf, ending), w.key)
	p := open(t, cfg)
	if s := p.Status().Certificates[0]; !s.NotAfter.Equal(parse(t, ending).NotAfter) || s.RenewBy.After(time.Now()) {
		t.Errorf("the end of the intermediate does not count: %+v", s)
	}
	dir.swap(slices.Concat(leaf, fresh), w.key)
	p.Look(t.Context())
	if c, err := p.Show("localhost"); err != nil || !bytes.Equal(c.Certificate[1], parse(t, fresh).Raw) {
		t.Errorf("the old intermediate is shown: %v", err)
	}
}

func TestChainsThatClientsRefuseAreNamedOrWait(t *testing.T) {
	w := newWorkshop(t)
	leaf, middle := w.chain(func(_, _ *x509.Certificate) {})
	good := slices.Concat(leaf, middle)
	for words, change := range map[string]func(leaf, middle *x509.Certificate){
		`"middle" in the chain expired`: func(_, m *x509.Certificate) { m.NotAfter = time.Now().Add(-day) },
		"not valid before":              func(l, _ *x509.Certificate) { l.NotBefore = time.Now().Add(5 * day) },
		"no subject alternative name":   func(l, _ *x509.Certificate) { l.DNSNames = nil },
		"covers only other":             func(l, _ *x509.Certificate) { l.DNSNames = []string{"other"} },
		"not for servers": func(l, _ *x509.Certificate) {
			l.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
		},
		"lacks the certificate of the issuer": func(_, m *x509.Certificate) { m.Subject.CommonName = "another" },
		"not permitted":                       func(_, m *x509.Certificate) { m.PermittedDNSDomains = []string{"example"} },
	} {
		t.Run(words, func(t *testing.T) {
			leaf, middle := w.chain(change)
			bad := slices.Concat(leaf, middle)
			cfg, dir, _ := files(t, bad, w.key)
			var log bytes.Buffer
			cfg.Names, cfg.Log = []string{"localhost"}, slog.New(slog.NewJSONHandler(&log, nil))
			p := open(t, cfg)
			if got := p.Problems(); len(got) != 1 || !strings.Contains(got[0], words) ||
				!strings.Contains(log.String(), "clients reject") || p.Status().Certificates[0].RenewBy.After(time.Now()) {
				t.Errorf("%+v\n%s", p.Status(), &log)
			}
			for _, next := range [][]byte{good, bad} {
				dir.swap(next, w.key)
				p.Look(t.Context())
			}
			if !shownAs(t, p, "localhost").Equal(parse(t, good)) || !strings.Contains(p.Problems()[0], "stays in use") {
				t.Errorf("it replaces a good one: %+v", p.Status())
			}
			err := p.SetHosts(t.Context(), []tls.Host{{Names: []string{"localhost"}, Cert: bad, Key: w.key}})
			if got := p.HostError("localhost"); err != nil || !strings.Contains(got, words) {
				t.Errorf("as a host: %q, %v", got, err)
			}
		})
	}
}

func TestTheCertificateOfAHostWaitsForItsBegin(t *testing.T) {
	w := newWorkshop(t)
	present, _ := w.chain(func(_, _ *x509.Certificate) {})
	future, _ := w.chain(func(l, _ *x509.Certificate) { l.NotBefore = time.Now().Add(5 * day) })
	cfg, now := config(t, "own.example")
	p := open(t, cfg)
	for _, cert := range [][]byte{present, future} {
		if err := p.SetHosts(t.Context(), []tls.Host{{Cert: cert, Key: w.key}}); err != nil {
			t.Fatal(err)
		}
	}
	for _, want := range [][]byte{present, future} {
		if p.Look(t.Context()); !shownAs(t, p, "localhost").Equal(parse(t, want)) {
			t.Errorf("at %s: %+v", now.t, p.Status())
		}
		now.t = now.t.Add(6 * day)
	}
}

func TestAChangedCAFileCountsForTheNextRequest(t *testing.T) {
	cfg, _ := config(t, "localhost")
	p, file := open(t, cfg), filepath.Join(t.TempDir(), "ca.crt")
	url := serve(t, listen(t, p))
	writeFile(t, file, newIssuer(t, "former").pem)
	over, err := tls.FileTransport(file)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := get(&http.Client{Transport: over}, url); err == nil {
		t.Error("another authority is trusted")
	}
	for _, content := range [][]byte{parse(t, p.CA()).Raw, []byte("junk")} { // junk leaves the last content in use
		writeFile(t, file, content)
		if _, err := get(&http.Client{Transport: over}, url); err != nil {
			t.Error(err)
		}
	}
}
