package tls

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	cryptotls "crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net"
	"slices"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/build"
)

const (
	leafLife  = 90 * day // from the time of issue
	leafRenew = 60 * day // age
	backdate  = day      // clocks of clients may be slow
	// appleMax is the longest validity that macOS accepts, also from private authorities.
	appleMax = 825 * day
)

// A leafValidity is the validity of a leaf that is issued now.
type leafValidity struct {
	now, begin, end time.Time
}

// leafTerm returns the term for a leaf under ca. stored is the leaf on the disk, or nil.
//
// A clock that is ahead cannot be told from a machine that was off for long. So a leaf begins before the date of the
// build, which has surely passed. If the clock is behind, the true time is unknown, and the leaf lasts as long as ca.
func leafTerm(r clockTime, ca *authority, stored *cryptotls.Certificate) leafValidity {
	epoch := time.Unix(0, 0) // some clients cannot read earlier dates
	t := leafValidity{
		now:   later(r.now, epoch),
		begin: later(earlier(r.now, build.Date()).Add(-backdate), epoch),
		end:   plausible(r.now).Add(leafLife),
	}
	if r.behind {
		t.end = later(t.end, ca.cert.NotAfter)
	}
	switch {
	case stored == nil:
	case !r.sure:
		t.end = later(t.end, stored.Leaf.NotAfter)
	case r.now.Before(stored.Leaf.NotAfter) && stored.Leaf.NotAfter.Sub(stored.Leaf.NotBefore) <= appleMax:
		t.begin = later(t.begin, t.end.Add(-appleMax)) // no time is missing, however old the build is
	}
	return t
}

// renewalReason returns the reason why a leaf must be replaced, or "" if it is good for the term, the authority and the
// names. The leaf may be nil.
func (v leafValidity) renewalReason(leaf *cryptotls.Certificate, ca *authority, names []string) string {
	if leaf == nil {
		return "none for these names"
	}
	switch c := leaf.Leaf; {
	case v.now.Before(c.NotBefore):
		return "not valid yet"
	case c.NotAfter.Before(v.end.Add(-leafRenew)):
		return "older than 60 days"
	case c.NotAfter.After(v.end.Add(backdate)):
		return "issued by a wrong clock"
	case !bytes.Equal(c.AuthorityKeyId, ca.cert.SubjectKeyId) || !bytes.Equal(c.RawIssuer, ca.cert.RawSubject):
		return "signed by another authority"
	case slices.ContainsFunc(names, func(name string) bool { return !covers(c, name) }):
		return "names changed"
	}
	return ""
}

// newLeaf returns a certificate for names with its new key, and both in PEM.
func newLeaf(ca *authority, names []string, valid leafValidity) (*cryptotls.Certificate, []byte, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	serial, err := serial()
	if err != nil {
		return nil, nil, err
	}
	t := &x509.Certificate{
		SerialNumber: serial,
		Subject:      pkix.Name{CommonName: "skerry"},
		NotBefore:    valid.begin,
		NotAfter:     valid.end,
		KeyUsage:     x509.KeyUsageDigitalSignature,
		ExtKeyUsage:  []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	for _, n := range names {
		if ip := net.ParseIP(n); ip != nil {
			t.IPAddresses = append(t.IPAddresses, ip)
		} else {
			t.DNSNames = append(t.DNSNames, n)
		}
	}
	der, err := sign(t, ca.cert, &key.PublicKey, ca.key)
	if err != nil {
		return nil, nil, err
	}
	keyPEM, err := encodeKey(key)
	if err != nil {
		return nil, nil, err
	}
	b := append(pem.EncodeToMemory(&pem.Block{Type: typeCert, Bytes: der}), keyPEM...)
	c, err := cryptotls.X509KeyPair(b, b)
	return &c, b, err
}

// certNames returns the names and addresses in a certificate, sorted.
func certNames(c *x509.Certificate) []string {
	names := slices.Clone(c.DNSNames)
	for _, ip := range c.IPAddresses {
		names = append(names, ip.String())
	}
	slices.Sort(names)
	return names
}

// covers reports whether clients accept the certificate for a name.
func covers(c *x509.Certificate, name string) bool {
	if strings.HasPrefix(name, "*.") {
		return slices.Contains(certNames(c), name)
	}
	return c.VerifyHostname(name) == nil
}
