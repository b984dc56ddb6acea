package peers

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/json"
	"net/http"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
)

// An Issuer is a mock OpenID Connect provider.
type Issuer struct {
	Addr string // at which the registry reaches the issuer; change it if a tunnel is in between
	CA   string // the PEM file that the registry must trust

	key *ecdsa.PrivateKey
}

// NewIssuer starts an issuer that ends with the test.
func NewIssuer(t testing.TB, c Certificate) *Issuer {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	mux := http.NewServeMux()
	mux.HandleFunc("/.well-known/openid-configuration", func(w http.ResponseWriter, r *http.Request) {
		self := "https://" + r.Host
		_ = json.NewEncoder(w).Encode(map[string]string{"issuer": self, "jwks_uri": self + "/keys"})
	})
	mux.HandleFunc("/keys", func(w http.ResponseWriter, _ *http.Request) {
		keys := []jose.JSONWebKey{{Key: key.Public(), KeyID: "k", Algorithm: "ES256"}}
		_ = json.NewEncoder(w).Encode(jose.JSONWebKeySet{Keys: keys})
	})
	return &Issuer{Addr: c.Serve(t, mux), CA: c.CA, key: key}
}

// URL returns the iss claim of the tokens.
func (i *Issuer) URL() string { return "https://" + i.Addr }

// Token returns a token with these claims, which is valid for an hour.
func (i *Issuer) Token(t testing.TB, claims map[string]any) string {
	t.Helper()
	signer, err := jose.NewSigner(
		jose.SigningKey{Algorithm: jose.ES256, Key: jose.JSONWebKey{Key: i.key, KeyID: "k"}}, nil)
	must(t, err)
	always := map[string]any{"iss": i.URL(), "exp": time.Now().Add(time.Hour).Unix()}
	token, err := jwt.Signed(signer).Claims(always).Claims(claims).Serialize()
	must(t, err)
	return token
}
