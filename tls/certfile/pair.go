package certfile

import (
	"bytes"
	"cmp"
	"crypto"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"slices"
	"time"

	"skerry.dev/skerry/appliance/fips"
)

// chainMax limits the certificates of a pair, because the work of ordering them grows with the square of their number.
// TLS clients accept about as many bytes as these certificates have.
const chainMax = 200

// A Pair is a certificate with its chain and its private key.
type Pair struct {
	// Chain begins with the certificate of the key. Each issuer follows the certificate that it signed. Certificates
	// that sign none of these come last.
	Chain []*x509.Certificate
	Key   crypto.Signer

	linked int // so many certificates at the beginning of Chain sign each other
}

// ReadPair is [ParsePair] for two paths, which may be the same.
func ReadPair(cert, key string, now time.Time) (Pair, error) {
	certFile, err := Read(cert)
	if err != nil {
		return Pair{}, fmt.Errorf("read certificate: %w", err)
	}
	keyFile, err := Read(key)
	if err != nil {
		return Pair{}, fmt.Errorf("read key: %w", err)
	}
	return ParsePair(certFile, keyFile, now)
}

// ParsePair finds the certificate of the key, and puts its chain in order. If several certificates could take a place,
// it prefers those that are valid at the time now. It returns an error if a certificate is damaged, because clients
// may need it.
func ParsePair(cert, key File, now time.Time) (Pair, error) {
	c, k := cert.scan(), key.scan()
	if len(c.certs) == 0 && len(c.keys) > 0 && len(k.keys) == 0 && len(k.certs) > 0 {
		return Pair{}, fmt.Errorf("%s has the key and %s has the certificate; swap them", cert.Name, key.Name)
	}
	if err := cmp.Or(c.lacksCertificates(), c.damaged, c.noCert, k.lacksKeys()); err != nil {
		return Pair{}, err
	}
	if len(c.certs) > chainMax {
		return Pair{}, fmt.Errorf("%s has %d certificates; keep only the certificate and its chain", cert.Name, len(c.certs))
	}
	for _, signer := range k.keys {
		public, ok := signer.Public().(interface{ Equal(x crypto.PublicKey) bool })
		leaf := best(c.certs, now, func(c *x509.Certificate) bool { return ok && public.Equal(c.PublicKey) })
		if leaf != nil {
			p := Pair{Key: signer, Chain: []*x509.Certificate{leaf}}
			p.link(c.certs, now)
			return p, nil
		}
	}
	return Pair{}, fmt.Errorf("the key in %s does not match any certificate in %s; "+
		"use the key with which the certificate was requested", key.Name, cert.Name)
}

// link appends the issuers of the leaf to the chain, and then the other certificates.
func (p *Pair) link(certs []*x509.Certificate, now time.Time) {
	for last := p.Chain[0]; !selfSigned(last); {
		last = best(certs, now, func(c *x509.Certificate) bool {
			return !slices.ContainsFunc(p.Chain, c.Equal) && signed(last, c)
		})
		if last == nil {
			break
		}
		p.Chain = append(p.Chain, last)
	}
	p.linked = len(p.Chain)
	for _, c := range certs {
		if !slices.ContainsFunc(p.Chain, c.Equal) {
			p.Chain = append(p.Chain, c)
		}
	}
}

// best returns the certificate that fits and ends last, or nil if none fits. A certificate that has begun takes
// precedence over one that has not, unless it has ended.
func best(certs []*x509.Certificate, now time.Time, fits func(*x509.Certificate) bool) (found *x509.Certificate) {
	valid := func(c *x509.Certificate) bool { return !now.Before(c.NotBefore) && !now.After(c.NotAfter) }
	for _, c := range certs {
		better := found == nil || valid(c) && !valid(found) || valid(c) == valid(found) && c.NotAfter.After(found.NotAfter)
		if better && fits(c) {
			found = c
		}
	}
	return found
}

// signed reports whether the key of issuer signed c. It does not ask whether issuer was allowed to.
func signed(c, issuer *x509.Certificate) (valid bool) {
	if !bytes.Equal(c.RawIssuer, issuer.RawSubject) {
		return false
	}
	verify := func() { valid = issuer.CheckSignature(c.SignatureAlgorithm, c.RawTBSCertificate, c.Signature) == nil }
	switch c.SignatureAlgorithm {
	case x509.SHA1WithRSA, x509.ECDSAWithSHA1, x509.DSAWithSHA1: // many old roots have signed themselves so
		fips.Feature("SHA-1 signatures in a certificate file").Run(verify)
	default:
		verify()
	}
	return valid
}

func selfSigned(c *x509.Certificate) bool { return signed(c, c) }

// PEM returns the chain and the key in the form that every program reads.
func (p Pair) PEM() (chain, key []byte, err error) {
	der, err := x509.MarshalPKCS8PrivateKey(p.Key)
	if err != nil {
		return nil, nil, err
	}
	return PEM(p.Chain...), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), nil
}
