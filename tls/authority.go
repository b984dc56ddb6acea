package tls

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/hex"
	"fmt"
	"math/big"
	"time"

	"skerry.dev/skerry/tls/certfile"
)

const (
	day            = 24 * time.Hour
	year           = 365 * day
	authorityYears = 30
	authorityLife  = authorityYears * year
	authorityLast  = year // remaining validity at which the certificate is renewed
)

// caName begins the name of each authority that this package creates.
const caName = "Skerry CA "

// An authority is a CA key with its certificate. It is immutable.
type authority struct {
	key  *ecdsa.PrivateKey
	cert *x509.Certificate
	pem  []byte
}

// newAuthority returns an authority with a new key.
func newAuthority(now time.Time) (*authority, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	return selfSigned(key, plausible(now).Add(authorityLife))
}

// expiresSoon reports whether less than authorityLast is left at the time now.
func (a *authority) expiresSoon(now time.Time) bool {
	return now.After(a.cert.NotAfter.Add(-authorityLast))
}

// successor returns the authority with a certificate that lasts about 30 years from now. Its end is a New Year that
// follows from the old end. So the nodes of a cluster get the same certificate, also if they renew it months apart.
func (a *authority) successor(now time.Time) (*authority, error) {
	from := a.cert.NotAfter
	if from.Sub(now).Abs() > farAhead { // a wrong clock has dated the certificate
		from = now
	}
	return selfSigned(a.key, time.Date(from.UTC().Year()+authorityYears, time.January, 1, 0, 0, 0, 0, time.UTC))
}

// selfSigned returns an authority whose certificate depends only on key and end. The certificate begins in 1970, so
// that it is valid whatever the clock of this machine or of a client shows.
func selfSigned(key *ecdsa.PrivateKey, end time.Time) (*authority, error) {
	id, err := keyID(&key.PublicKey)
	if err != nil {
		return nil, fmt.Errorf("issue authority: %w", err)
	}
	serial := sha256.Sum256(fmt.Appendf(nil, "%x %d", id, end.Unix()))
	template := &x509.Certificate{
		SerialNumber: new(big.Int).SetBytes(serial[:16]),
		// The name is derived from the key, so that a renewed certificate belongs to the same authority.
		Subject:               pkix.Name{CommonName: caName + hex.EncodeToString(id[:4])},
		NotBefore:             time.Unix(0, 0),
		NotAfter:              end,
		KeyUsage:              x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
		BasicConstraintsValid: true,
		IsCA:                  true,
		MaxPathLenZero:        true,
		SubjectKeyId:          id,
	}
	// Without a source of randomness, the signature is the deterministic one of RFC 6979.
	der, err := x509.CreateCertificate(nil, template, template, &key.PublicKey, key)
	if err != nil {
		return nil, fmt.Errorf("issue authority: %w", err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		return nil, fmt.Errorf("issue authority: %w", err)
	}
	return &authority{key, cert, certfile.PEM(cert)}, nil
}

// sign signs a certificate with the key of parent.
func sign(cert, parent *x509.Certificate, public *ecdsa.PublicKey, by *ecdsa.PrivateKey) ([]byte, error) {
	return x509.CreateCertificate(rand.Reader, cert, parent, public, by)
}

// keyID returns the first 20 bytes of the hash of a key.
func keyID(key *ecdsa.PublicKey) ([]byte, error) {
	der, err := x509.MarshalPKIXPublicKey(key)
	if err != nil {
		return nil, err
	}
	sum := sha256.Sum256(der)
	return sum[:20], nil
}

// serial returns a random serial number.
func serial() (*big.Int, error) {
	return rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 127))
}
