package releasetest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"testing"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/oci/payload"
)

// A Signer makes sigstore signatures.
type Signer struct {
	key *ecdsa.PrivateKey
}

// NewSigner returns a Signer with a new key.
func NewSigner(t testing.TB) Signer {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	return Signer{key}
}

// PublicKey returns the key that verifies the signatures, in PEM.
func (s Signer) PublicKey(t testing.TB) []byte {
	der, err := x509.MarshalPKIXPublicKey(&s.key.PublicKey)
	must(t, err)
	return pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: der})
}

// Policy returns the file of a release that requires signatures in the scopes.
func (s Signer) Policy(t testing.TB, annotations string, scopes ...string) map[string]string {
	key := base64.StdEncoding.EncodeToString(s.PublicKey(t))
	return map[string]string{"release-manifests/policy.yaml": fmt.Sprintf("---\nkind: ClusterImagePolicy\n"+
		"metadata: {name: openshift, annotations: {%s}}\nspec:\n  scopes: %s\n"+
		"  policy: {rootOfTrust: {policyType: PublicKey, publicKey: {keyData: %s}}}\n",
		annotations, encode(t, scopes), key)}
}

// Sign returns the signature of an image in a repository.
func (s Signer) Sign(t testing.TB, repo string, i Image) Image {
	text := fmt.Appendf(nil, `{"critical":{"type":"cosign container image signature","image":`+
		`{"docker-manifest-digest":%q},"identity":{"docker-reference":%q}}}`, i.Digest, repo+":v1")
	sum := sha256.Sum256(text)
	value, err := ecdsa.SignASN1(rand.Reader, s.key, sum[:])
	must(t, err)
	doc := ocitest.Cosign(text, base64.StdEncoding.EncodeToString(value)).Payload
	signature := payload.Artifact{Manifest: doc, Blobs: [][]byte{[]byte("{}"), text}}
	return Of(signature)
}
