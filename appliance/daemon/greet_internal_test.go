package daemon

import (
	"crypto/x509"
	"net"
	"testing"

	"skerry.dev/skerry/tls/tlstest"
)

// Clients refuse a host that is not in the certificate, so the greeting of skerry serve must not name such a host.
func TestAStartNamesAHostThatItsCertificateHas(t *testing.T) {
	for want, c := range map[string]x509.Certificate{
		"localhost:5000":     {DNSNames: []string{"r.example", "localhost"}},
		"r.example:5000":     {DNSNames: []string{"*.example", "r.example"}},
		"[2001:db8::1]:5000": {IPAddresses: []net.IP{net.ParseIP("2001:db8::1")}},
		"registry.lan:5000":  {DNSNames: []string{"registry.lan"}, IPAddresses: []net.IP{net.IPv4(192, 0, 2, 1)}},
	} {
		file, _ := tlstest.SelfSigned(t, c).Write(t, t.TempDir(), "tls")
		if got := certifiedHost("localhost:5000", file); got != want {
			t.Errorf("%v %v: %s, want %s", c.DNSNames, c.IPAddresses, got, want)
		}
	}
	if got := certifiedHost("localhost:5000", "missing"); got != "localhost:5000" {
		t.Errorf("without a file: %s", got)
	}
}
