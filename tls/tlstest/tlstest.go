// Package tlstest makes certificates for tests. It shares no code with the product.
package tlstest

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	cryptotls "crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// A Pair is a certificate and its key.
type Pair struct {
	Cert            *x509.Certificate
	Key             *ecdsa.PrivateKey
	CertPEM, KeyPEM []byte
}

// Template describes a certificate with a common name, for hosts that are DNS names or IP addresses.
func Template(name string, hosts ...string) x509.Certificate {
	template := x509.Certificate{Subject: pkix.Name{CommonName: name}}
	for _, host := range hosts {
		if ip := net.ParseIP(host); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	return template
}

// Client describes the client certificate of a user.
func Client(user string, groups ...string) x509.Certificate {
	return x509.Certificate{
		Subject:     pkix.Name{CommonName: user, Organization: groups},
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}
}

// NewCA returns a root CA. It is also a server certificate for the hosts.
func NewCA(t testing.TB, name string, hosts ...string) Pair {
	t.Helper()
	template := Template(name, hosts...)
	template.IsCA, template.BasicConstraintsValid = true, true
	template.KeyUsage = x509.KeyUsageCertSign | x509.KeyUsageCRLSign | x509.KeyUsageDigitalSignature
	return SelfSigned(t, template)
}

// SelfSigned is like Issue, but the new key signs its own certificate.
func SelfSigned(t testing.TB, template x509.Certificate) Pair {
	t.Helper()
	return Pair{}.Issue(t, template)
}

// Issue signs a certificate for a new key. By default, it is valid from an hour ago until a year from now.
func (p Pair) Issue(t testing.TB, template x509.Certificate) Pair {
	t.Helper()
	template.NotBefore = cmp.Or(template.NotBefore, time.Now().Add(-time.Hour))
	template.NotAfter = cmp.Or(template.NotAfter, time.Now().AddDate(1, 0, 0))
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	parent, signer := cmp.Or(p.Cert, &template), cmp.Or(p.Key, key)
	der, err := x509.CreateCertificate(rand.Reader, &template, parent, key.Public(), signer)
	must(t, err)
	cert, err := x509.ParseCertificate(der)
	must(t, err)
	pkcs8, err := x509.MarshalPKCS8PrivateKey(key)
	must(t, err)
	return Pair{
		Cert: cert, CertPEM: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}),
		Key: key, KeyPEM: pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: pkcs8}),
	}
}

// Write writes name.crt and name.key into dir, and returns their paths.
func (p Pair) Write(t testing.TB, dir, name string) (cert, key string) {
	t.Helper()
	cert, key = filepath.Join(dir, name+".crt"), filepath.Join(dir, name+".key")
	must(t, os.WriteFile(cert, p.CertPEM, 0o600))
	must(t, os.WriteFile(key, p.KeyPEM, 0o600))
	return cert, key
}

// TLS returns the pair for the configuration of a server or a client.
func (p Pair) TLS() cryptotls.Certificate {
	return cryptotls.Certificate{Certificate: [][]byte{p.Cert.Raw}, PrivateKey: p.Key, Leaf: p.Cert}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
