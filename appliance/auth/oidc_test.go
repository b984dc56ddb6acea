package auth_test

import (
	"context"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
)

// An issuer is a fake OIDC issuer. It serves discovery and keys over TLS, and signs tokens.
type issuer struct {
	*httptest.Server
	t testing.TB

	mu      sync.Mutex // guards the fields below
	signers map[string]jose.Signer
	keys    []any // the published key set
	away    bool
	moved   bool   // the discovery URL redirects
	slash   string // appended to the issuer's URL in the discovery document
	asked   atomic.Int64
	trusted *auth.OIDC // the verifier of the last call of trusting
}

func newIssuer(t testing.TB) *issuer {
	t.Helper()
	i := &issuer{t: t, signers: map[string]jose.Signer{}}
	i.Server = httptest.NewTLSServer(i)
	t.Cleanup(i.Close)
	return i
}

func (i *issuer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	i.asked.Add(1)
	i.mu.Lock()
	defer i.mu.Unlock()
	var answer any
	switch {
	case i.away:
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	case r.URL.Path == "/.well-known/openid-configuration" && i.moved:
		http.Redirect(w, r, "/moved", http.StatusFound)
		return
	case r.URL.Path == "/.well-known/openid-configuration", r.URL.Path == "/moved":
		answer = map[string]any{"issuer": i.URL + i.slash, "jwks_uri": i.URL + "/keys"}
	case r.URL.Path == "/keys":
		answer = map[string]any{"keys": i.keys}
	default:
		w.WriteHeader(http.StatusNotFound)
		return
	}
	_ = json.NewEncoder(w).Encode(answer)
}

// rsaKeys are shared between tests, because it takes long to generate one.
var rsaKeys = struct {
	sync.Mutex
	all  []*rsa.PrivateKey
	used map[string]int // by top-level test
}{used: map[string]int{}}

// rsaKey returns a key that the test and its subtests have not got before.
func rsaKey(t testing.TB) *rsa.PrivateKey {
	t.Helper()
	rsaKeys.Lock()
	defer rsaKeys.Unlock()
	test, _, _ := strings.Cut(t.Name(), "/")
	n := rsaKeys.used[test]
	rsaKeys.used[test]++
	if n == len(rsaKeys.all) {
		k, err := rsa.GenerateKey(rand.Reader, 2048)
		if err != nil {
			t.Fatal(err)
		}
		rsaKeys.all = append(rsaKeys.all, k)
	}
	return rsaKeys.all[n]
}

// rotate adds a new key with this ID to the issuer.
func (i *issuer) rotate(id string, alg jose.SignatureAlgorithm) {
	i.t.Helper()
	var private, public any
	curves := map[jose.SignatureAlgorithm]elliptic.Curve{
		jose.ES256: elliptic.P256(), jose.ES384: elliptic.P384(), jose.ES512: elliptic.P521(),
	}
	if curve := curves[alg]; curve != nil {
		k, err := ecdsa.GenerateKey(curve, rand.Reader)
		if err != nil {
			i.t.Fatal(err)
		}
		private, public = k, k.Public()
	} else if alg == jose.EdDSA {
		k := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
		private, public = k, k.Public()
	} else {
		k := rsaKey(i.t)
		private, public = k, k.Public()
	}
	s, err := jose.NewSigner(jose.SigningKey{Algorithm: alg, Key: jose.JSONWebKey{Key: private, KeyID: id}}, nil)
	if err != nil {
		i.t.Fatal(err)
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	i.signers[id] = s
	i.keys = append(i.keys, jose.JSONWebKey{Key: public, KeyID: id, Algorithm: string(alg), Use: "sig"})
}

func (i *issuer) setAway(away bool) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.away = away
}

// sign returns a token with valid claims, overwritten by change.
func (i *issuer) sign(now time.Time, id string, change map[string]any) string {
	i.t.Helper()
	c := map[string]any{
		"iss": i.URL, "aud": []string{"skerry"}, "sub": "ann", "iat": now.Unix(), "exp": now.Add(time.Hour).Unix(),
		"groups": []string{"dev", "system:masters"}, "email": "ann@example.org", "email_verified": true,
	}
	maps.Copy(c, change)
	i.mu.Lock()
	defer i.mu.Unlock()
	token, err := jwt.Signed(i.signers[id]).Claims(c).Serialize()
	if err != nil {
		i.t.Fatal(err)
	}
	return token
}

// trusting returns a world that trusts i. If run is true, it starts Run and waits for the keys.
func (i *issuer) trusting(run bool, change ...func(*auth.OIDCConfig)) *world {
	i.t.Helper()
	cfg := auth.OIDCConfig{Issuer: i.URL, Audience: "skerry", GroupsClaim: "groups", Client: i.Client()}
	for _, c := range change {
		c(&cfg)
	}
	o, err := auth.NewOIDC(cfg)
	if err != nil {
		i.t.Fatal(err)
	}
	i.trusted = o
	w := newWorld(i.t, func(c *auth.Config) { c.OIDC = auth.Issuers{o} })
	if !run {
		return w
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- o.Run(ctx) }() // ended by the cleanup
	i.t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			i.t.Error(err)
		}
	})
	for range 500 {
		if i.asked.Load() >= 2 && o.Ready() {
			break
		}
		time.Sleep(10 * time.Millisecond) //nolint:forbidigo // a server over a network: there is nothing else to wait for
	}
	return w
}

func TestTokensOfAnIssuer(t *testing.T) {
	i := newIssuer(t)
	i.rotate("one", jose.RS256)
	i.rotate("two", jose.ES256)
	w := i.trusting(true)
	name := i.URL + "#ann"
	w.grant("system:image-pusher", meta.SubjectUser, name, "team")
	w.grant("registry-viewer", meta.SubjectGroup, "dev", "dev")
	w.grant("cluster-admin", meta.SubjectGroup, "system:masters", "*")
	for _, key := range []string{"one", "two"} {
		token := i.sign(w.now(), key, nil)
		for _, p := range []*auth.Principal{w.in(w.bearer(token)), w.in(w.login("whoever", token))} {
			if p.String() != name || p.Method != auth.MethodOIDC {
				t.Errorf("%s by %s", p, p.Method)
			}
			w.wants(p, auth.Push, "team/app", nil)
			w.wants(p, auth.Pull, "dev/app", nil)
			w.wants(p, auth.Push, "dev/app", auth.ErrDenied)
			w.wants(p, auth.Administer, "", auth.ErrDenied) // an issuer cannot assign system: groups
		}
	}
	token := i.sign(w.now(), "one", map[string]any{"exp": w.now().Add(time.Minute).Unix(), "groups": "dev"})
	got := w.token(basic("oauth2", token), url.Values{"scope": {"repository:dev/app:pull"}, "offline_token": {"true"}})
	if got.RefreshToken != "" || got.ExpiresIn != 60 {
		t.Errorf("what an issuer vouches for a minute is good for longer: %+v", got)
	}
	w.wants(w.in(w.bearer(got.Token)), auth.Pull, "dev/app", nil)
	w.in(w.bearer(token))
	w.pass(time.Minute + time.Second)
	w.out(w.bearer(token)) // although the login is cached
	w.out(w.bearer(got.Token))
}

func TestTokensOfAnIssuerThatAreWrong(t *testing.T) {
	i, other := newIssuer(t), newIssuer(t)
	i.rotate("one", jose.RS256)
	other.rotate("one", jose.RS256)
	w := i.trusting(true)
	now := w.now()
	good := i.sign(now, "one", nil)
	parts := strings.Split(good, ".")
	for name, token := range map[string]string{
		"expired":         i.sign(now, "one", map[string]any{"exp": now.Add(-time.Second).Unix()}),
		"not yet":         i.sign(now, "one", map[string]any{"nbf": now.Add(time.Hour).Unix()}),
		"other audience":  i.sign(now, "one", map[string]any{"aud": "somebody"}),
		"other issuer":    other.sign(now, "one", nil),
		"foreign key":     other.sign(now, "one", map[string]any{"iss": i.URL}),
		"no user":         i.sign(now, "one", map[string]any{"sub": ""}),
		"user of no text": i.sign(now, "one", map[string]any{"sub": 7}),
		"groups of none":  i.sign(now, "one", map[string]any{"groups": map[string]int{"a": 1}}),
		"truncated":       good[:len(good)-3],
		"alg none":        "eyJhbGciOiJub25lIn0." + parts[1] + ".",
	} {
		if _, err := w.bearer(token); !errors.Is(err, auth.ErrBadCredentials) {
			t.Errorf("%s: %v", name, err)
		}
	}
	w.in(w.bearer(good))
}

// Issuers format their claims in different ways. Each variant here is allowed by RFC 7519, or is common.
func TestTokensAsIssuersWriteThem(t *testing.T) {
	i := newIssuer(t)
	i.moved, i.slash = true, "/"
	algorithms := []jose.SignatureAlgorithm{
		jose.RS256, jose.RS512, jose.PS256, jose.ES256, jose.ES384, jose.ES512, jose.EdDSA,
	}
	for _, alg := range algorithms {
		i.rotate(string(alg), alg)
	}
	w := i.trusting(true)
	soon := float64(w.now().Add(time.Hour).Unix()) + 0.5
	for name, change := range map[string]map[string]any{
		"audience":    {"aud": "skerry"},
		"audiences":   {"aud": []string{"account", "skerry"}, "azp": "account"},
		"fraction":    {"exp": soon, "iat": soon - 3600, "nbf": soon - 3600},
		"clock ahead": {"nbf": w.now().Add(time.Minute).Unix(), "iat": w.now().Add(time.Minute).Unix()},
		"no groups":   {"groups": nil},
		"groups apart": {
			"_claim_names": map[string]string{"groups": "a"}, "_claim_sources": map[string]any{"a": map[string]any{}},
		},
		"slash":          {"iss": i.URL + "/"},
		"without scheme": {"iss": strings.TrimPrefix(i.URL, "https://")},
	} {
		for _, alg := range algorithms {
			p, err := w.bearer(i.sign(w.now(), string(alg), change))
			if err != nil || p.String() != i.URL+"#ann" {
				t.Errorf("%s, %s: %v, %v", name, alg, p, err)
			}
		}
	}
}

// Entra ID puts up to 200 groups into a token. In a Basic login, base64 makes the token a third longer.
func TestATokenOfManyGroupsIsNoTooLongPassword(t *testing.T) {
	i := newIssuer(t)
	i.rotate("one", jose.RS256)
	w := i.trusting(true)
	groups := make([]string, 200)
	for n := range groups {
		groups[n] = fmt.Sprintf("%08d-0000-4000-8000-%012d", n, n)
	}
	token := i.sign(w.now(), "one", map[string]any{"groups": groups, "about": strings.Repeat("x", 1500)})
	w.in(w.login("ann", token))
}

// A key of an unknown kind must not invalidate the other keys of the set.
func TestAnIssuersOtherKeysAreIgnored(t *testing.T) {
	const x = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8"
	for name, key := range map[string]any{
		"type":         map[string]any{"kty": "NEW", "kid": "k"},
		"no type":      map[string]any{"kid": "k"},
		"type's curve": map[string]any{"kty": "OKP", "crv": "X25519", "use": "enc", "alg": "ECDH-ES", "x": x},
		"Ed448":        map[string]any{"kty": "OKP", "crv": "Ed448", "x": x},
		"curve":        map[string]any{"kty": "EC", "crv": "secp256k1", "alg": "ES256K", "x": x, "y": x},
		"use":          map[string]any{"kty": "OKP", "crv": "Ed25519", "use": "tls", "x": x},
		"algorithm":    map[string]any{"kty": "AKP", "alg": "ML-DSA-65", "pub": x},
		"no numbers":   map[string]any{"kty": "RSA", "alg": "RS256"},
		"kid":          map[string]any{"kty": "OKP", "crv": "Ed25519", "kid": 7, "x": x},
		"secret":       map[string]any{"kty": "oct", "k": x},
		"no object":    "k",
	} {
		i := newIssuer(t)
		i.keys = []any{key}
		i.rotate("one", jose.ES256)
		w := i.trusting(true)
		if _, err := w.bearer(i.sign(w.now(), "one", nil)); err != nil {
			t.Errorf("beside a key of unknown %s: %v", name, err)
		}
	}
}

func TestOnlyAnIssuersSigningKeysCount(t *testing.T) {
	i := newIssuer(t)
	for id, change := range map[string]func(*jose.JSONWebKey){
		"good": func(*jose.JSONWebKey) {},
		"bare": func(k *jose.JSONWebKey) { k.Use, k.Algorithm = "", "" },
		"enc":  func(k *jose.JSONWebKey) { k.Use, k.Algorithm = "enc", "" },
		"oaep": func(k *jose.JSONWebKey) { k.Use, k.Algorithm = "", "RSA-OAEP" },
	} {
		i.rotate(id, jose.RS256)
		k, _ := i.keys[len(i.keys)-1].(jose.JSONWebKey)
		change(&k)
		i.keys[len(i.keys)-1] = k
	}
	w := i.trusting(true)
	w.in(w.bearer(i.sign(w.now(), "good", nil)))
	w.in(w.bearer(i.sign(w.now(), "bare", nil)))
	w.out(w.bearer(i.sign(w.now(), "enc", nil)))
	w.out(w.bearer(i.sign(w.now(), "oaep", nil)))
}

// The registry does not use the certificate of a key, so an invalid certificate must not matter.
func TestAnIssuersCertificatesAreNotRead(t *testing.T) {
	i := newIssuer(t)
	i.rotate("one", jose.RS256)
	b, err := json.Marshal(i.keys[0])
	if err != nil {
		t.Fatal(err)
	}
	var key map[string]any
	if err := json.Unmarshal(b, &key); err != nil {
		t.Fatal(err)
	}
	key["x5c"], key["x5t"] = []string{"MIIB"}, "none"
	i.keys[0] = key
	w := i.trusting(true)
	w.in(w.bearer(i.sign(w.now(), "one", nil)))
}

func TestNamesFromAnIssuer(t *testing.T) {
	i := newIssuer(t)
	i.rotate("one", jose.RS256)
	name := func(change func(*auth.OIDCConfig), claims map[string]any) string {
		w := i.trusting(true, change)
		p, err := w.bearer(i.sign(w.now(), "one", claims))
		if err != nil {
			return "refused"
		}
		return p.String()
	}
	email := func(c *auth.OIDCConfig) { c.UsernameClaim = "email" }
	none := func(c *auth.OIDCConfig) { c.UsernamePrefix = "-" }
	for _, c := range []struct {
		change func(*auth.OIDCConfig)
		claims map[string]any
		want   string
	}{
		{func(*auth.OIDCConfig) {}, nil, i.URL + "#ann"},
		{func(c *auth.OIDCConfig) { c.UsernamePrefix = "idp:" }, nil, "idp:ann"},
		{none, nil, "ann"},
		{email, nil, "ann@example.org"},
		{email, map[string]any{"email_verified": "true"}, "ann@example.org"}, // as AWS Cognito and Apple send it
		{email, map[string]any{"email_verified": false}, "refused"},
		{email, map[string]any{"email_verified": "false"}, "refused"},
		{none, map[string]any{"sub": "system:admin"}, "refused"},
		{none, map[string]any{"sub": "token:ann"}, "refused"},
		{none, map[string]any{"sub": "a b"}, "refused"},
	} {
		if got := name(c.change, c.claims); got != c.want {
			t.Errorf("%v: %q, want %q", c.claims, got, c.want)
		}
	}
	// An account with the name of the OIDC user is a different subject.
	w := i.trusting(true, none)
	w.made("ann", func(a *meta.Account) { a.Admin = true })
	w.wants(w.in(w.bearer(i.sign(w.now(), "one", nil))), auth.Administer, "", auth.ErrDenied)
}

func TestAnIssuersNewKeyIsFetchedWhenItIsMet(t *testing.T) {
	i := newIssuer(t)
	i.rotate("one", jose.RS256)
	o, err := auth.NewOIDC(auth.OIDCConfig{Issuer: i.URL, Audience: "skerry", Client: i.Client()})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	done := make(chan error, 1)
	go func() { done <- o.Run(ctx) }() // ended by cancel
	w := newWorld(t, func(c *auth.Config) { c.OIDC = auth.Issuers{o} })
	for range 500 {
		if o.Ready() {
			break
		}
		time.Sleep(10 * time.Millisecond) //nolint:forbidigo // a server over a network
	}
	i.rotate("two", jose.RS256)
	before := i.asked.Load()
	w.out(w.bearer(i.sign(w.now(), "two", nil))) // the last fetch is too recent for another one
	if n := i.asked.Load() - before; n != 0 {
		t.Errorf("the issuer was asked %d times within seconds", n)
	}
	o.Age()
	w.in(w.bearer(i.sign(w.now(), "two", nil)))
	cancel()
	if err := <-done; err != nil {
		t.Error(err)
	}
}

// An issuer that does not answer affects only its own users, and only if the key of their token is unknown.
func TestAnIssuerThatIsAway(t *testing.T) {
	i := newIssuer(t)
	i.rotate("one", jose.RS256)
	i.setAway(true)
	w := i.trusting(false)
	secret := w.made("ann")
	began := time.Now()
	w.in(w.login("ann", secret))
	w.wants(w.in(w.bearer(w.token(basic("ann", secret), nil).Token)), auth.Pull, "a", auth.ErrDenied)
	if d := time.Since(began); d > time.Second {
		t.Errorf("local logins took %v", d)
	}
	if _, err := w.bearer(i.sign(w.now(), "one", nil)); !errors.Is(err, auth.ErrUnavailable) {
		t.Errorf("without any key: %v, want ErrAway", err)
	}

	i.setAway(false)
	w = i.trusting(true)
	i.setAway(true)
	w.in(w.bearer(i.sign(w.now(), "one", nil)))
	i.Close()
	w.in(w.bearer(i.sign(w.now(), "one", map[string]any{"jti": "another"})))
}

// A token that cannot be checked is not a guess. The client learns why it must try again.
func TestWhatAnIssuerCannotConfirmIsNotWrong(t *testing.T) {
	i := newIssuer(t)
	i.rotate("one", jose.ES256)
	w := i.trusting(true)
	i.rotate("two", jose.ES256) // before the next fetch
	i.setAway(true)
	i.trusted.Age()
	const password = "correct horse"
	w.made("admin", func(a *meta.Account) { a.Secret = auth.Cheap(password) })
	for n := range 2 * auth.FailuresHere {
		token := i.sign(w.now(), "two", map[string]any{"jti": n})
		got := w.token(basic("admin", token), scoped())
		if got.status != http.StatusServiceUnavailable || got.head.Get("Retry-After") == "" ||
			!strings.Contains(got.Description, i.URL) {
			t.Fatalf("new key: %d, Retry-After %q: %s", got.status, got.head.Get("Retry-After"), got.Description)
		}
	}
	if len(w.failures()) > 0 {
		t.Errorf("counted as failed: %+v", w.failures())
	}
	w.in(w.login("admin", password))

	other := newIssuer(t)
	other.rotate("one", jose.ES256)
	w.out(w.bearer(other.sign(w.now(), "one", map[string]any{"iss": i.URL}))) // the key ID is known, so the token is wrong
	if len(w.failures()) != 1 {
		t.Errorf("a wrong token counted %d times", len(w.failures()))
	}
}

// Run retries while the issuer does not answer, and returns when its context ends.
func TestAnIssuerIsAskedUntilItAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		asked := 0
		client := &http.Client{Transport: roundTrip(func(*http.Request) (*http.Response, error) {
			asked++
			return nil, errors.New("no route to host")
		})}
		o, err := auth.NewOIDC(auth.OIDCConfig{Issuer: "https://issuer.test", Audience: "skerry", Client: client})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 59*time.Second)
		defer cancel()
		if err := o.Run(ctx); err != nil {
			t.Error(err)
		}
		if asked != 6 {
			t.Errorf("asked %d times in a minute", asked)
		}
	})
}

type roundTrip func(*http.Request) (*http.Response, error)

func (f roundTrip) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

func TestIssuersThatCannotBe(t *testing.T) {
	for _, c := range []auth.OIDCConfig{
		{Issuer: "http://issuer.test", Audience: "a"},
		{Issuer: "issuer.test", Audience: "a"},
		{Issuer: "https://issuer.test"},
	} {
		if _, err := auth.NewOIDC(c); err == nil {
			t.Errorf("%+v was accepted", c)
		}
	}
}
