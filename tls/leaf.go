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
	"skerry.dev/skerry/appliance/times"
)

// The limits of Config.Validity. macOS accepts at most ValidityMax, even from private authorities.
const (
	ValidityMin = 30 * day
	ValidityMax = 825 * day
)

const (
	leafRenew = 60 * day // age
	// leafAhead is the usual time from the issue of a leaf to its end. It divides ValidityMax so that clients accept the
	// leaf of a clock that is a year slow, or a year fast.
	leafAhead = 455 * day
	// leafAheadMin is the least such time, unless Config.Validity is shorter.
	leafAheadMin = 90 * day
	backdate     = day // clocks of clients may be slow
	// issuedLayout is the organizational unit of a leaf. The dates of a leaf do not tell its age.
	issuedLayout = "issued " + time.RFC3339
)

// A leafValidity is the validity of a leaf that is issued now.
type leafValidity struct {
	clockTime
	begin, end time.Time
	span       time.Duration // see Config.Validity
}

// leafTerm returns the term for a leaf under ca. stored is the leaf on the disk, or nil.
//
// A clock that is ahead cannot be told from a machine that was off for long. So a leaf begins before a time that has
// passed, even if the leaf then exceeds ValidityMax. If the clock is behind, the true time is unknown, and the leaf
// lasts as long as ca.
func leafTerm(r clockTime, span time.Duration, ca *authority, stored *cryptotls.Certificate) leafValidity {
	epoch := time.Unix(0, 0) // some clients cannot read earlier dates
	r.now = times.Later(r.now, epoch)
	earliest := times.Later(times.Earlier(r.now, build.Date()).Add(-backdate), epoch)
	ahead := min(leafAhead, span-backdate)
	t := leafValidity{clockTime: r, span: span, begin: r.now.Add(ahead - span)}
	if span == ValidityMax || !r.sure {
		t.begin = times.Earlier(t.begin, latestBegin(r.now, stored))
	}
	t.begin = times.Later(t.begin, earliest)
	t.end = t.begin.Add(span)
	if now := plausible(r.now); t.end.Sub(now) < min(ahead, leafAheadMin) {
		t.begin, t.end = earliest, now.Add(ahead)
	}
	if r.behind {
		t.begin, t.end = epoch, times.Later(t.end, ca.cert.NotAfter)
	}
	if !r.sure && stored != nil {
		t.end = times.Later(t.end, stored.Leaf.NotAfter)
	}
	return t
}

// latestBegin returns the latest start date for the successor of stored, which may be nil.
//
// The successor begins before the issue of stored, because the clock may have jumped since then. It also keeps the
// backdating of stored, because a clock that was fast may still be fast. A leaf beyond ValidityMax may be from a clock
// that is many years fast, so its dates are ignored.
func latestBegin(now time.Time, stored *cryptotls.Certificate) time.Time {
	if stored == nil || spanOf(stored.Leaf) > ValidityMax {
		return build.Date().Add(-backdate)
	}
	issued := issuedAt(stored.Leaf)
	age := max(now.Sub(issued), 0) // a clock that was set back needs less backdating
	return times.Earlier(issued.Add(-backdate), stored.Leaf.NotBefore.Add(age))
}

func spanOf(c *x509.Certificate) time.Duration { return c.NotAfter.Sub(c.NotBefore) }

// issuedAt returns when a leaf was issued.
func issuedAt(c *x509.Certificate) time.Time {
	at, err := time.Parse(issuedLayout, strings.Join(c.Subject.OrganizationalUnit, ""))
	if err != nil { // an old stored leaf ends after 90 days
		return c.NotAfter.Add(-90 * day)
	}
	return at
}

// renewalReason returns the reason why a leaf must be replaced, or "" if it is good for the term, the authority and the
// names. The leaf may be nil.
func (v leafValidity) renewalReason(leaf *cryptotls.Certificate, ca *authority, names []string) string {
	if leaf == nil {
		return "none for these names"
	}
	c := leaf.Leaf
	switch age := v.now.Sub(issuedAt(c)); {
	case v.now.Before(c.NotBefore):
		return "not valid yet"
	case age > leafRenew:
		return "older than 60 days"
	case c.NotAfter.Sub(v.now) < leafNotice+day:
		return "expires soon"
	case age < -backdate:
		return "issued by a wrong clock"
	case v.behind && c.NotAfter.Before(ca.cert.NotAfter):
		return "the clock is behind"
	case spanOf(c) < v.span, spanOf(c) > v.span && v.span < ValidityMax && v.sure:
		return "validity changed"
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
		Subject:      pkix.Name{CommonName: "skerry", OrganizationalUnit: []string{valid.now.UTC().Format(issuedLayout)}},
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
