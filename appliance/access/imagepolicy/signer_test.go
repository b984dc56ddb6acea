package imagepolicy_test

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"math/big"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/ocitest"
)

// A signer signs images as cosign 2 does. A keyless one has a certificate, and is also its own CA and its own log.
type signer struct {
	t           *testing.T
	key         *ecdsa.PrivateKey
	ca, subject []byte // certificates in PEM; nil for a plain key
}

func newSigner(t *testing.T) signer {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	return signer{t: t, key: key}
}

func newKeylessSigner(t *testing.T, email string) signer {
	t.Helper()
	s := newSigner(t)
	ca := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "Fulcio"}, IsCA: true, BasicConstraintsValid: true,
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(1, 0, 0), KeyUsage: x509.KeyUsageCertSign,
	}
	issuer := pkix.Extension{Id: []int{1, 3, 6, 1, 4, 1, 57264, 1, 1}, Value: []byte("https://login.example")}
	subject := &x509.Certificate{
		SerialNumber: big.NewInt(2), NotBefore: ca.NotBefore, NotAfter: time.Now().Add(10 * time.Minute),
		EmailAddresses: []string{email}, KeyUsage: x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageCodeSigning}, ExtraExtensions: []pkix.Extension{issuer},
	}
	issue := func(template *x509.Certificate) []byte {
		der, err := x509.CreateCertificate(rand.Reader, template, ca, s.key.Public(), s.key)
		must(t, err)
		return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
	}
	s.ca, s.subject = issue(ca), issue(subject)
	return s
}

func encoded(b []byte) string { return base64.StdEncoding.EncodeToString(b) }

func (s signer) publicDER() []byte {
	der, err := x509.MarshalPKIXPublicKey(s.key.Public())
	must(s.t, err)
	return der
}

func (s signer) keyData() string {
	return encoded(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: s.publicDER()}))
}

// required returns the requirement of a signature with the key.
func (s signer) required() string {
	return fmt.Sprintf(`{"type": "sigstoreSigned", "keyData": %q, "signedIdentity": {"type": "matchRepository"}}`,
		s.keyData())
}

// requiredOf returns the requirement of a keyless signature by a person.
func (s signer) requiredOf(email string) string {
	return fmt.Sprintf(`{"type": "sigstoreSigned", "rekorPublicKeyData": %q, "signedIdentity": {"type": "matchRepository"},
		"fulcio": {"caData": %q, "oidcIssuer": "https://login.example", "subjectEmail": %q}}`,
		s.keyData(), encoded(s.ca), email)
}

func (s signer) over(message []byte) string {
	sum := sha256.Sum256(message)
	value, err := s.key.Sign(rand.Reader, sum[:], crypto.SHA256)
	must(s.t, err)
	return encoded(value)
}

// sign returns a signature for an image of the repository with the given name.
func (s signer) sign(name string, d digest.Digest) ocitest.Image {
	claim := fmt.Appendf(nil, `{"critical":{"identity":{"docker-reference":%q},"image":{"docker-manifest-digest":%q},`+
		`"type":"cosign container image signature"},"optional":null}`, name, d)
	value := s.over(claim)
	layer := ocitest.NewBlob("application/vnd.dev.cosign.simplesigning.v1+json", claim)
	layer.Annotations = map[string]string{"dev.cosignproject.cosign/signature": value}
	if s.subject != nil {
		body := fmt.Appendf(nil, `{"apiVersion":"0.0.1","kind":"hashedrekord","spec":{"data":{"hash":{"algorithm":"sha256",`+
			`"value":"%x"}},"signature":{"content":%q,"publicKey":{"content":%q}}}}`,
			sha256.Sum256(claim), value, encoded(s.subject))
		entry := fmt.Appendf(nil, `{"body":%q,"integratedTime":%d,"logID":"%x","logIndex":1}`,
			encoded(body), time.Now().Unix(), sha256.Sum256(s.publicDER()))
		layer.Annotations["dev.sigstore.cosign/certificate"] = string(s.subject)
		layer.Annotations["dev.sigstore.cosign/bundle"] = fmt.Sprintf(`{"SignedEntryTimestamp":%q,"Payload":%s}`,
			s.over(entry), entry)
	}
	return ocitest.New(ocitest.Config("{}"), layer)
}
