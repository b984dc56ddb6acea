package certfile

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"slices"
	"time"
)

// The smallest keys that clients accept.
const (
	rsaBitsMin   = 2048
	curveBitsMin = 256
)

// oidTransparency marks the certificates of public authorities (RFC 6962). These are never signed by a root.
const oidTransparency = "1.3.6.1.4.1.11129.2.4.2"

// A Verdict is what clients make of the chain of a server. It is immutable.
type Verdict struct {
	// Needed are the certificates that clients check, beginning with the leaf.
	Needed []*x509.Certificate
	// Flaw is the reason why clients refuse the chain at any time and for any name, or nil.
	Flaw error
}

// Judge checks the chain as clients do. Their authorities are unknown, so the last issuer in the chain counts as
// trusted. The chain ends earlier if it reaches one of the authorities that roots returns. Judge calls roots only if
// the answer may matter; roots may return nil.
func (p Pair) Judge(roots func() *x509.CertPool) Verdict {
	v := Verdict{Needed: p.Chain[:p.linked]}
	leaf, top := p.Chain[0], p.Chain[p.linked-1]
	if !top.NotAfter.Before(leaf.NotAfter) && !p.lacksIssuer() {
		v.Flaw = v.flaw()
		return v
	}
	pool, trusted := cmp.Or(roots(), Pool()), false
	for n := 1; n <= p.linked && !trusted; n++ {
		if trusted = (Verdict{Needed: p.Chain[:n]}).verify(pool) == nil; trusted {
			v.Needed = p.Chain[:n]
		}
	}
	if v.Flaw = v.flaw(); v.Flaw == nil && !trusted && p.lacksIssuer() {
		v.Flaw = fmt.Errorf("the chain lacks the certificate of the issuer %q; add it", leaf.Issuer.CommonName)
	}
	return v
}

// SystemRoots returns the authorities of this machine for [Pair.Judge], or nil if they cannot be read.
func SystemRoots() *x509.CertPool {
	pool, _ := x509.SystemCertPool()
	return pool
}

// lacksIssuer reports whether the issuer of the leaf is missing although it is no root. A leaf alone may be right,
// because a private root may sign leaves itself.
func (p Pair) lacksIssuer() bool {
	public := slices.ContainsFunc(p.Chain[0].Extensions, func(e pkix.Extension) bool {
		return e.Id.String() == oidTransparency
	})
	others := slices.ContainsFunc(p.Chain[1:], func(c *x509.Certificate) bool { return c.IsCA })
	return p.linked == 1 && (public || others) && !selfSigned(p.Chain[0])
}

// flaw returns the first fault of the needed certificates that does not depend on the time.
func (v Verdict) flaw() error {
	leaf := v.Needed[0]
	if len(leaf.DNSNames)+len(leaf.IPAddresses) == 0 {
		return fmt.Errorf("the certificate has no subject alternative name (SAN), and clients ignore its common name %q; "+
			"request one with the host names as SANs", leaf.Subject.CommonName)
	}
	for i, c := range v.Needed {
		if weak := weakness(c); weak != "" {
			return fmt.Errorf("%s %s, which clients reject; request a new one", v.name(i), weak)
		}
	}
	err := v.verify(Pool(v.Needed[len(v.Needed)-1]))
	var invalid x509.CertificateInvalidError
	switch isInvalid := errors.As(err, &invalid); {
	case err == nil, v.Begin().After(v.End()): // Expired or Early names that
		return nil
	case isInvalid && invalid.Reason == x509.IncompatibleUsage:
		return errors.New("the certificate is not for servers; request one with the extended key usage serverAuth")
	}
	return fmt.Errorf("clients reject the chain: %w; request a new certificate", err)
}

// verify checks the needed certificates against roots, at the time when the last of them begins.
func (v Verdict) verify(roots *x509.CertPool) error {
	_, err := v.Needed[0].Verify(x509.VerifyOptions{
		Roots: roots, Intermediates: Pool(v.Needed[1:]...), CurrentTime: v.Begin(),
	})
	return err
}

// weakness describes a key or a signature that is too weak, or returns "".
func weakness(c *x509.Certificate) string {
	if key, ok := c.PublicKey.(*rsa.PublicKey); ok && key.N.BitLen() < rsaBitsMin {
		return fmt.Sprintf("has an RSA key of %d bits", key.N.BitLen())
	}
	if key, ok := c.PublicKey.(*ecdsa.PublicKey); ok && key.Params().BitSize < curveBitsMin {
		return "has a key on the curve " + key.Params().Name
	}
	weak := []x509.SignatureAlgorithm{x509.MD5WithRSA, x509.SHA1WithRSA, x509.ECDSAWithSHA1}
	if slices.Contains(weak, c.SignatureAlgorithm) && c.Issuer.String() != c.Subject.String() {
		return "is signed with " + c.SignatureAlgorithm.String()
	}
	return ""
}

// Begin returns the time from which all needed certificates are valid.
func (v Verdict) Begin() time.Time {
	return slices.MaxFunc(v.Needed, func(a, b *x509.Certificate) int { return a.NotBefore.Compare(b.NotBefore) }).NotBefore
}

// End returns the time at which the first needed certificate expires.
func (v Verdict) End() time.Time {
	return slices.MinFunc(v.Needed, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }).NotAfter
}

// Expired returns an error that names the first needed certificate that has expired at the time now.
func (v Verdict) Expired(now time.Time) error {
	for i, c := range v.Needed {
		if now.After(c.NotAfter) {
			return fmt.Errorf("%s expired on %s; replace it", v.name(i), date(c.NotAfter))
		}
	}
	return nil
}

// Early returns an error that names the first needed certificate that is not valid yet at the time now.
func (v Verdict) Early(now time.Time) error {
	for i, c := range v.Needed {
		if now.Before(c.NotBefore) {
			return fmt.Errorf("%s is not valid before %s; if that time has passed, check the clock of this machine",
				v.name(i), date(c.NotBefore))
		}
	}
	return nil
}

// name returns the words for the needed certificate i.
func (v Verdict) name(i int) string {
	if i == 0 {
		return "the certificate"
	}
	return fmt.Sprintf("the CA certificate %q in the chain", v.Needed[i].Subject.CommonName)
}

func date(t time.Time) string { return t.UTC().Format(time.RFC3339) }
