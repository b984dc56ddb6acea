package peers

import (
	cryptotls "crypto/tls"
	"crypto/x509"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"skerry.dev/skerry/tls/tlstest"
)

// A Certificate is a server certificate from a CA of its own.
type Certificate struct {
	CA, Cert, Key string         // PEM files
	Roots         *x509.CertPool // has only the CA
}

// Certify writes ca.crt, tls.crt and tls.key into dir. The certificate is for 127.0.0.1 and the further addresses.
func Certify(t testing.TB, dir string, further ...net.IP) Certificate {
	t.Helper()
	ca, leaf := tlstest.NewCA(t, "corp-CA"), tlstest.Template("dc1", "127.0.0.1")
	leaf.IPAddresses, leaf.KeyUsage = append(leaf.IPAddresses, further...), x509.KeyUsageDigitalSignature
	c := Certificate{CA: filepath.Join(dir, "ca.crt"), Roots: x509.NewCertPool()}
	must(t, os.WriteFile(c.CA, ca.CertPEM, 0o600))
	c.Roots.AddCert(ca.Cert)
	c.Cert, c.Key = ca.Issue(t, leaf).Write(t, dir, "tls")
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
