//go:build !race

package auth_test

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"testing"

	"skerry.dev/skerry/appliance/fips/fipstest"
)

// tokenWithCertificate returns a token without a valid signature, whose header has a key with its certificate.
func tokenWithCertificate(w *world, algorithm, issuer string) string {
	public, private, err := ed25519.GenerateKey(nil)
	w.must(err)
	der, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{}, &x509.Certificate{}, public, private)
	w.must(err)
	encode := base64.RawURLEncoding.EncodeToString
	header := fmt.Appendf(nil, `{"alg":%q,"jwk":{"kty":"OKP","crv":"Ed25519","x":%q,"x5c":[%q]}}`,
		algorithm, encode(public), base64.StdEncoding.EncodeToString(der))
	return encode(header) + "." + encode(fmt.Appendf(nil, `{"iss":%q}`, issuer)) + ".AAAA"
}

func TestACertificateInATokenCausesNoPanicInFIPSMode(t *testing.T) {
	t.Parallel()
	fipstest.Run(t, "only", func(t *testing.T) {
		w := newWorld(t)
		w.out(w.bearer(tokenWithCertificate(w, "HS256", "skerry")))
		token, _, err := w.SessionToken(request(basic("ann", w.made("ann"))))
		w.must(err)
		w.in(w.bearer(token))
	})
}
