package daemon

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"testing"
)

// Clients refuse a host that is not in the certificate, so the greeting of skerry serve must not name such a host.
func TestAStartNamesAHostThatItsCertificateHas(t *testing.T) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "tls.crt")
	for want, c := range map[string]x509.Certificate{
		"localhost:5000":     {DNSNames: []string{"r.example", "localhost"}},
		"r.example:5000":     {DNSNames: []string{"*.example", "r.example"}},
		"[2001:db8::1]:5000": {IPAddresses: []net.IP{net.ParseIP("2001:db8::1")}},
		"registry.lan:5000":  {DNSNames: []string{"registry.lan"}, IPAddresses: []net.IP{net.IPv4(192, 0, 2, 1)}},
	} {
		c.SerialNumber = big.NewInt(1)
		der, err := x509.CreateCertificate(rand.Reader, &c, &c, &key.PublicKey, key)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := certifiedHost("localhost:5000", file); got != want {
			t.Errorf("%v %v: %s, want %s", c.DNSNames, c.IPAddresses, got, want)
		}
	}
	if got := certifiedHost("localhost:5000", "missing"); got != "localhost:5000" {
		t.Errorf("without a file: %s", got)
	}
}
