package node_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
)

// An issuer that the configuration names lets its users in: as bearer, as password,
// and for a token of our own.
func TestAnIssuersUsersComeIn(t *testing.T) {
	faketime.Parallel(t)
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	mux := http.NewServeMux()
	srv := faketime.NewTLSServer(mux)
	defer srv.Close()
	answer := func(path string, v any) {
		mux.HandleFunc(path, func(w http.ResponseWriter, _ *http.Request) { _ = json.NewEncoder(w).Encode(v) })
	}
	answer("/.well-known/openid-configuration", map[string]string{"issuer": srv.URL, "jwks_uri": srv.URL + "/keys"})
	answer("/keys", jose.JSONWebKeySet{Keys: []jose.JSONWebKey{{Key: key.Public(), KeyID: "k", Algorithm: "ES256"}}})

	ca := filepath.Join(t.TempDir(), "ca.crt")
	pemCA := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: srv.Certificate().Raw})
	if err := os.WriteFile(ca, pemCA, 0o600); err != nil {
		t.Fatal(err)
	}
	n := start(t, appliance.Config{Data: t.TempDir(), OIDC: config.OIDC{
		Issuer: srv.URL, Audience: "skerry", GroupsClaim: "roles", UsernamePrefix: "idp:",
		CAFile: ca,
	}})
	n.push("team/app", "v1", []byte("x"))
	n.grant(meta.SubjectGroup, "devs", "registry-viewer on team")
	signer, err := jose.NewSigner(jose.SigningKey{
		Algorithm: jose.ES256, Key: jose.JSONWebKey{Key: key, KeyID: "k"},
	}, nil)
	if err != nil {
		t.Fatal(err)
	}
	token, err := jwt.Signed(signer).Claims(map[string]any{
		"iss": srv.URL, "aud": "skerry", "sub": "ann", "exp": time.Now().Add(time.Hour).Unix(), "roles": []string{"devs"},
	}).Serialize()
	if err != nil {
		t.Fatal(err)
	}
	const path = "/v2/team/app/manifests/v1"
	eventually(t, "the keys are fetched", func() bool { return n.doAs(token, "GET", path, nil).status == http.StatusOK })
	n.wantAs(200, token, "GET", path, nil)
	n.wantAs(403, token, "DELETE", path, nil)
	n.wantAs(200, n.token(token, "repository:team/app:pull"), "GET", path, nil)
	n.password = token // of any name
	n.want(http.StatusOK, "GET", path, "", nil)
}

// An issuer that takes connections and says nothing delays neither the start nor
// anybody else.
func TestAnIssuerThatIsAwayIsNotWaitedFor(t *testing.T) {
	faketime.Parallel(t)
	l, err := faketime.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	began := time.Now()
	n := start(t, appliance.Config{Data: t.TempDir(), OIDC: config.OIDC{
		Issuer: "https://" + l.Addr().String(), Audience: "skerry",
	}})
	n.push("team/app", "v1", []byte("x"))
	if d := time.Since(began); d > 4*time.Second {
		t.Errorf("start and push took %v", d)
	}
	part := func(text string) string { return base64.RawURLEncoding.EncodeToString([]byte(text)) }
	token := part(`{"alg":"ES256","kid":"k"}`) + "." + part(`{"iss":"https://`+l.Addr().String()+`"}`) + "." + part("?")
	for _, path := range []string{"/v2/", "/v2/_token", "/apis/skerry.dev/v1/status", "/metrics"} {
		got := n.wantAs(http.StatusServiceUnavailable, token, "GET", path, nil)
		if got.head.Get("Retry-After") == "" || !strings.Contains(got.body, "OIDC issuer https://"+l.Addr().String()) {
			t.Errorf("%s: Retry-After %q: %s", path, got.head.Get("Retry-After"), got.body)
		}
	}
}
