package peers

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	cryptotls "crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// A Certificate is a server certificate from a CA of its own.
type Certificate struct {
	CA, Cert, Key string         // PEM files
	Roots         *x509.CertPool // has only the CA
}

// Certify writes ca.crt, tls.crt and tls.key into dir. The certificate is for 127.0.0.1 and the further addresses.
func Certify(t testing.TB, dir string, further ...net.IP) Certificate {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	ca := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "corp-CA"}, IsCA: true, BasicConstraintsValid: true,
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(1, 0, 0), KeyUsage: x509.KeyUsageCertSign,
	}
	leaf := &x509.Certificate{
		SerialNumber: big.NewInt(2), Subject: pkix.Name{CommonName: "dc1"}, NotBefore: ca.NotBefore, NotAfter: ca.NotAfter,
		IPAddresses: append([]net.IP{net.IPv4(127, 0, 0, 1)}, further...), KeyUsage: x509.KeyUsageDigitalSignature,
	}
	c := Certificate{
		CA: filepath.Join(dir, "ca.crt"), Cert: filepath.Join(dir, "tls.crt"), Key: filepath.Join(dir, "tls.key"),
		Roots: x509.NewCertPool(),
	}
	for path, template := range map[string]*x509.Certificate{c.CA: ca, c.Cert: leaf} {
		der, err := x509.CreateCertificate(rand.Reader, template, ca, key.Public(), key)
		must(t, err)
		text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
		must(t, os.WriteFile(path, text, 0o600))
		if template == ca {
			c.Roots.AppendCertsFromPEM(text)
		}
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	must(t, err)
	must(t, os.WriteFile(c.Key, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), 0o600))
	return c
}

// Serve serves HTTPS on a free loopback port until the test ends, and returns the address.
func (c Certificate) Serve(t testing.TB, h http.Handler) string {
	t.Helper()
	pair, err := cryptotls.LoadX509KeyPair(c.Cert, c.Key)
	must(t, err)
	s := httptest.NewUnstartedServer(h)
	s.TLS = &cryptotls.Config{Certificates: []cryptotls.Certificate{pair}}
	s.StartTLS()
	t.Cleanup(s.Close)
	return s.Listener.Addr().String()
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
