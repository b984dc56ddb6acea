package resource_test

import (
	"crypto/x509"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/tls/tlstest"
)

// pair is a certificate for a name and its key, in PEM.
func pair(t *testing.T, name string, until time.Time) (cert, key []byte) {
	t.Helper()
	p := tlstest.SelfSigned(t, x509.Certificate{DNSNames: []string{name}, NotBefore: time.Unix(0, 0), NotAfter: until})
	return p.CertPEM, p.KeyPEM
}

func TestRouteCertificate(t *testing.T) {
	const host = "registry.example.com"
	now := time.Now()
	cert, key := pair(t, host, now.Add(time.Hour))
	_, otherKey := pair(t, host, now.Add(time.Hour))
	old, oldKey := pair(t, host, now.Add(-time.Hour))
	foreign, foreignKey := pair(t, "other.example.com", now.Add(time.Hour))
	for _, c := range []struct {
		name   string
		secret map[string][]byte
		want   string
	}{
		{"good", map[string][]byte{"tls.crt": cert, "tls.key": key, "tls.cacrt": foreign}, ""},
		{"keys of other names", map[string][]byte{"cert": cert, "key": key}, "needs the keys tls.crt and tls.key"},
		{"another key", map[string][]byte{"tls.crt": cert, "tls.key": otherKey}, "tls.key does not match"},
		{"no certificate", map[string][]byte{"tls.crt": []byte("x"), "tls.key": key}, "tls.crt has no certificate"},
		{"no key", map[string][]byte{"tls.crt": cert, "tls.key": []byte("x")}, "tls.key has no private key"},
		{"not a key", map[string][]byte{"tls.crt": cert, "tls.key": cert}, "but no private key"},
		{"another name", map[string][]byte{"tls.crt": foreign, "tls.key": foreignKey}, "for another name"},
		{"over, or a wrong clock", map[string][]byte{"tls.crt": old, "tls.key": oldKey, "tls.cacrt": foreign}, ""},
	} {
		got, _, err := resource.RouteCertificate(c.secret, host, now)
		if c.want == "" {
			if err != nil || strings.Count(string(got), "BEGIN CERTIFICATE") != 2 {
				t.Errorf("%s: %v, %s", c.name, err, got)
			}
			continue
		}
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", c.name, err, c.want)
		}
	}
}

func TestTrustedCertificates(t *testing.T) {
	cert, _ := pair(t, "ca", time.Now().Add(time.Hour))
	for want, data := range map[string]map[string][]byte{
		"":                         {"registry.example.com..5000": cert},
		"has no certificate":       {},
		"key b has no certificate": {"a": cert, "b": []byte("nothing")},
	} {
		if got := resource.CheckCertificates("ours", data); !strings.Contains(got, want) || (want == "") != (got == "") {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
