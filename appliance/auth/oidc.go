package auth

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"github.com/go-jose/go-jose/v4"

	"skerry.dev/skerry/appliance/fips"
)

const (
	keysEvery   = 10 * time.Minute // pause between two fetches of the issuer's keys
	keysRetry   = 10 * time.Second // pause after a failed fetch; also the minimum before a token causes a fetch
	keysTimeout = 5 * time.Second  // timeout of one fetch
	keysWait    = 2 * time.Second  // how long a token with an unknown key waits for a fetch
	keysMax     = 1 << 20          // maximum size of a key set, in bytes
)

// errKeys is returned if no known key of the issuer has signed a token.
var errKeys = errors.New("no known key of the issuer has signed the token")

// OIDCConfig selects the OIDC tokens that the registry accepts. The fields have the same meaning as the --oidc-… flags
// of kube-apiserver.
type OIDCConfig struct {
	Issuer         string // an https URL
	Audience       string // the client ID for which tokens must be issued
	UsernameClaim  string // "" means sub
	GroupsClaim    string // "" reads no groups
	UsernamePrefix string // "" means "ISSUER#" unless the claim is email; "-" means none
	GroupsPrefix   string
	// SecretFile is the file with the client secret of this registry, for sign-ins with a browser. If it is empty, no
	// secret is sent.
	SecretFile string

	// Name, if set, gives all users and groups the prefix "oidc/NAME:" instead of the prefixes above.
	Name string
	// Console lets people sign in at a named issuer with a browser. The issuer without a name always allows that.
	Console bool
	// RequiredClaims has the accepted values of each claim that a token must have.
	RequiredClaims map[string][]string

	Client *http.Client // trusts the issuer's certificate
	Log    *slog.Logger
}

// OIDC verifies the tokens of one issuer with cached keys. The caller must call [OIDC.Run], which fetches the keys. An
// OIDC is safe for concurrent use.
type OIDC struct {
	cfg  OIDCConfig
	keys atomic.Pointer[issuerKeys] // nil until a fetch has succeeded
	want chan struct{}              // requests for a fetch

	overage atomic.Pointer[Overage] // the last one, or nil
	lacked  atomic.Bool             // a token without the groups claim was logged

	mu      sync.Mutex    // guards the fields below
	round   chan struct{} // closed when the next fetch ends
	fetched time.Time     // when the last fetch ended
	failed  error         // the error of the last fetch
}

// issuerKeys are the keys that an issuer signs with. They are immutable.
type issuerKeys struct {
	oidc.StaticKeySet
	ids     []string
	browser OAuthClient // for sign-ins, from the issuer's discovery document
}

// An oidcUser is the identity in a token of the issuer.
type oidcUser struct {
	issuer *OIDC
	name   string
	groups []string
	until  time.Time
	nonce  string // the nonce of the sign-in that requested the token, or ""
}

// NewOIDC returns an OIDC for cfg. It does not contact the issuer.
func NewOIDC(cfg OIDCConfig) (*OIDC, error) {
	u, err := url.Parse(cfg.Issuer)
	if err != nil || u.Scheme != "https" || u.Host == "" {
		return nil, fmt.Errorf("issuer %q: expected an https URL, as the issuer writes itself in its tokens", cfg.Issuer)
	}
	if cfg.Audience == "" {
		return nil, errors.New("an issuer needs an audience: the client id that its tokens for this registry carry")
	}
	if cfg.UsernameClaim == "" {
		cfg.UsernameClaim = "sub"
	}
	switch {
	case cfg.Name != "":
		if err := cfg.checkNamed(u); err != nil {
			return nil, err
		}
		cfg.UsernamePrefix = cfg.key() + ":"
		cfg.GroupsPrefix = cfg.UsernamePrefix
	case cfg.UsernamePrefix == "-":
		cfg.UsernamePrefix = ""
	case cfg.UsernamePrefix == "" && cfg.UsernameClaim != "email":
		cfg.UsernamePrefix = cfg.Issuer + "#"
	}
	if cfg.Client == nil {
		cfg.Client = http.DefaultClient
	}
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	return &OIDC{cfg: cfg, want: make(chan struct{}, 1), round: make(chan struct{})}, nil
}

// Run fetches the issuer's keys regularly until ctx ends. If a fetch fails, Run tries again, and the known keys stay
// valid.
func (o *OIDC) Run(ctx context.Context) error {
	failing := false
	for {
		err := o.fetch(ctx)
		if ctx.Err() != nil {
			return nil
		}
		pause := keysEvery
		switch {
		case err != nil:
			pause = keysRetry
			if !failing {
				o.cfg.Log.WarnContext(ctx, "oidc issuer cannot be asked for its keys; trying again",
					"issuer", o.cfg.Issuer, "err", err)
			}
		case failing:
			o.cfg.Log.InfoContext(ctx, "oidc issuer responds again", "issuer", o.cfg.Issuer)
		}
		failing = err != nil
		if !o.waitForNextFetch(ctx, pause) {
			return nil
		}
	}
}

// waitForNextFetch waits until pause has passed or a fetch is requested. It returns false if ctx ends first.
func (o *OIDC) waitForNextFetch(ctx context.Context, pause time.Duration) bool {
	timer := time.NewTimer(pause)
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-timer.C:
	case <-o.want:
	}
	return true
}

// fetch fetches the issuer's keys, and then wakes the callers that wait in refetch.
func (o *OIDC) fetch(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, keysTimeout)
	defer cancel()
	keys, err := o.fetchKeys(oidc.ClientContext(ctx, o.cfg.Client))
	if err == nil {
		o.keys.Store(keys)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	close(o.round)
	o.round = make(chan struct{})
	o.fetched = time.Now()
	o.failed = err
	return err
}

func (o *OIDC) fetchKeys(ctx context.Context) (*issuerKeys, error) {
	provider, err := oidc.NewProvider(oidc.InsecureIssuerURLContext(ctx, o.cfg.Issuer), o.cfg.Issuer)
	if err != nil {
		return nil, fmt.Errorf("discover: %w", err)
	}
	var found struct {
		Issuer string   `json:"issuer"`
		Keys   string   `json:"jwks_uri"`
		Scopes []string `json:"scopes_supported"`
	}
	if err := provider.Claims(&found); err != nil {
		return nil, fmt.Errorf("discover: %w", err)
	}
	if !o.hasIssuerURL(found.Issuer) { // the library's own check would require an exact match
		return nil, fmt.Errorf("discover: the issuer calls itself %.200q, not %q", found.Issuer, o.cfg.Issuer)
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, found.Keys, nil)
	if err != nil {
		return nil, fmt.Errorf("fetch keys: %w", err)
	}
	resp, err := o.cfg.Client.Do(req)
	if err != nil {
		return nil, fmt.Errorf("fetch keys: %w", err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("fetch keys: %s returned %s", found.Keys, resp.Status)
	}
	var set struct {
		Keys []json.RawMessage `json:"keys"`
	}
	if err := json.NewDecoder(io.LimitReader(resp.Body, keysMax)).Decode(&set); err != nil {
		return nil, fmt.Errorf("read keys of %s: %w", found.Keys, err)
	}
	keys, err := publicKeys(set.Keys)
	if err == nil {
		at := provider.Endpoint()
		keys.browser = OAuthClient{
			ID: o.cfg.Audience, AuthURL: at.AuthURL, TokenURL: at.TokenURL, HTTP: o.cfg.Client,
			Scopes: o.cfg.scopes(found.Scopes),
		}
	}
	return keys, err
}

// publicKeys returns the keys of a set that can sign tokens. Issuers also publish keys for other purposes, and keys of
// unknown types. publicKeys ignores those, as RFC 7517, section 5, recommends.
func publicKeys(set []json.RawMessage) (*issuerKeys, error) {
	keys := new(issuerKeys)
	for _, raw := range set {
		k, err := readKey(raw)
		if err == nil && k.IsPublic() && (k.Use == "" || k.Use == "sig") &&
			(k.Algorithm == "" || slices.Contains(signingAlgorithms(), k.Algorithm)) {
			keys.PublicKeys = append(keys.PublicKeys, k.Key)
			keys.ids = append(keys.ids, k.KeyID)
		}
	}
	if len(keys.PublicKeys) == 0 {
		return nil, errors.New("the issuer has no public key that signs")
	}
	return keys, nil
}

// readKey parses a key without its X.509 members. The registry does not use the certificates, and the library would
// refuse the whole key if it found a fault in them.
func readKey(raw json.RawMessage) (k jose.JSONWebKey, err error) {
	var members map[string]json.RawMessage
	if err = json.Unmarshal(raw, &members); err != nil {
		return k, err
	}
	maps.DeleteFunc(members, func(name string, _ json.RawMessage) bool { return strings.HasPrefix(name, "x5") })
	if raw, err = json.Marshal(members); err != nil {
		return k, err
	}
	err = json.Unmarshal(raw, &k)
	return k, err
}

// A signatureVerifier is the [oidc.KeySet] for one token. It keeps the error of the verification, because the library
// passes on only the text of that error.
type signatureVerifier struct {
	*OIDC
	err error
}

// VerifySignature implements [oidc.KeySet].
func (s *signatureVerifier) VerifySignature(ctx context.Context, raw string) (payload []byte, err error) {
	payload, s.err = s.signed(ctx, raw)
	return payload, s.err
}

// signed returns the payload of a token that a key of the issuer has signed. It returns [ErrUnavailable] if the key is
// unknown and the issuer does not answer.
func (o *OIDC) signed(ctx context.Context, raw string) ([]byte, error) {
	payload, err := o.keys.Load().verify(ctx, raw)
	if err == nil {
		return payload, nil
	}
	newer, away := o.refetch(ctx)
	keys := o.keys.Load()
	switch {
	case newer:
		return keys.verify(ctx, raw)
	case away != nil && (keys == nil || !slices.Contains(keys.ids, keyID(raw))):
		return nil, &UnavailableError{
			Err: fmt.Errorf("fetch the keys of %s: %w", o.cfg.Issuer, away),
			Sentence: "the OIDC issuer " + o.cfg.Issuer + ", whose keys check these credentials, does not respond; " +
				"try again",
		}
	}
	return nil, err
}

// verify returns the payload of a token that one of the keys has signed.
func (k *issuerKeys) verify(ctx context.Context, raw string) ([]byte, error) {
	if k == nil {
		return nil, errKeys
	}
	payload, err := k.VerifySignature(ctx, raw)
	if err != nil {
		return nil, fmt.Errorf("%w (%w)", errKeys, err)
	}
	return payload, nil
}

// refetch requests a fetch of the keys and waits for it, unless the last fetch ended less than keysRetry ago. newer
// reports whether the keys were fetched again. away is not nil if the last fetch has failed, or if the wait has ended
// early.
func (o *OIDC) refetch(ctx context.Context) (newer bool, away error) {
	o.mu.Lock()
	round := o.round
	since := time.Since(o.fetched)
	failed := o.failed
	o.mu.Unlock()
	if since < keysRetry {
		return false, failed
	}
	select {
	case o.want <- struct{}{}:
	default: // a fetch is requested already
	}
	wait := time.NewTimer(keysWait)
	defer wait.Stop()
	select {
	case <-round:
		o.mu.Lock()
		defer o.mu.Unlock()
		return o.failed == nil, o.failed
	case <-wait.C:
		return false, errors.New("it did not respond in time")
	case <-ctx.Done():
		return false, ctx.Err()
	}
}

// keyID returns the unverified key ID in the header of a token, or "".
func keyID(raw string) string {
	var head struct {
		KeyID string `json:"kid"`
	}
	first, _, _ := strings.Cut(raw, ".")
	if b, err := base64.RawURLEncoding.DecodeString(first); err != nil || json.Unmarshal(b, &head) != nil {
		return ""
	}
	return head.KeyID
}

// signingAlgorithms returns the accepted algorithms, which are all asymmetric. With HMAC, an attacker could sign a
// token with the issuer's public key as the secret.
func signingAlgorithms() []string {
	return []string{
		oidc.RS256, oidc.RS384, oidc.RS512, oidc.ES256, oidc.ES384, oidc.ES512, oidc.PS256, oidc.PS384, oidc.PS512,
		oidc.EdDSA,
	}
}

// hasIssuerURL reports whether name is the URL of the issuer. It ignores a trailing slash, because operators often add
// or omit one in the configuration. It also ignores https://, because Google's tokens can lack it.
func (o *OIDC) hasIssuerURL(name string) bool { return bareURL(name) == bareURL(o.cfg.Issuer) }

func bareURL(s string) string { return strings.TrimSuffix(strings.TrimPrefix(s, "https://"), "/") }

// id identifies the issuer in the tokens of this registry. It is short, because a session must fit into a cookie.
func (o *OIDC) id() string { return hashed(o.cfg.key() + " " + bareURL(o.cfg.Issuer)) }

// verify checks a token and returns its user.
func (o *OIDC) verify(ctx context.Context, raw string, now func() time.Time) (oidcUser, error) {
	got := unverified(raw).Issuer
	if !o.hasIssuerURL(got) { // check this first, so that a token of another issuer causes no fetch
		return oidcUser{}, fmt.Errorf("token is issued by %.200q, not by %q", got, o.cfg.Issuer)
	}
	if err := fips.CheckJWT(raw); err != nil {
		return oidcUser{}, err
	}
	signed := &signatureVerifier{OIDC: o}
	verifier := oidc.NewVerifier(got, signed, &oidc.Config{
		ClientID: o.cfg.Audience, SupportedSigningAlgs: signingAlgorithms(), Now: now,
	})
	token, err := verifier.Verify(ctx, raw)
	if err != nil {
		return oidcUser{}, cmp.Or(signed.err, err)
	}
	var c claimSet
	if err := token.Claims(&c); err != nil {
		return oidcUser{}, fmt.Errorf("read claims: %w", err)
	}
	if err := o.cfg.checkRequired(c); err != nil {
		return oidcUser{}, err
	}
	u, err := o.user(c)
	if err != nil {
		return oidcUser{}, err
	}
	o.reportMissingGroups(ctx, c, u.name, now())
	u.until, u.nonce = token.Expiry, token.Nonce
	return u, nil
}

// user returns the name and the groups in the claims of a token.
func (o *OIDC) user(c claimSet) (u oidcUser, err error) {
	var name string
	if err := json.Unmarshal(c.get(o.cfg.UsernameClaim), &name); err != nil || name == "" {
		return u, fmt.Errorf("token has no claim %q that names its user", o.cfg.UsernameClaim)
	}
	if v, ok := c["email_verified"]; ok && o.cfg.UsernameClaim == "email" && strings.Trim(string(v), `"`) != "true" {
		return u, errors.New("the issuer has not verified the token's email")
	}
	u.issuer, u.name = o, o.cfg.UsernamePrefix+name
	if !o.canName(u.name) { // it would get the roles of a local user
		return u, fmt.Errorf("claim email is %.100q, which is not an address; use another oidc-username-claim", name)
	}
	if err := checkPrintable(u.name); err != nil {
		return u, err
	}
	if strings.HasPrefix(u.name, reserved) || strings.HasPrefix(u.name, robots) {
		return u, fmt.Errorf("user %q: names that start with %s or %s are reserved", u.name, reserved, robots)
	}
	u.groups, err = o.groups(c)
	return u, err
}

// groups reads the groups claim, which is a list or one name. It drops groups that begin with system:, because only the
// registry assigns those.
func (o *OIDC) groups(c claimSet) (groups []string, err error) {
	raw := c.get(o.cfg.GroupsClaim)
	if o.cfg.GroupsClaim == "" || raw == nil {
		return nil, nil
	}
	var list []string
	var one string
	if json.Unmarshal(raw, &one) == nil {
		list = []string{one}
	} else if err := json.Unmarshal(raw, &list); err != nil {
		return nil, fmt.Errorf("claim %q is not a list of groups", o.cfg.GroupsClaim)
	}
	for _, g := range list {
		if named := o.cfg.GroupsPrefix + g; g != "" && !strings.HasPrefix(named, reserved) {
			groups = append(groups, named)
		}
	}
	return groups, nil
}

// expired converts the library's error for an expired token to [ErrExpired]. It returns other errors unchanged.
func expired(err error) error {
	if errors.As(err, new(*oidc.TokenExpiredError)) {
		return ErrExpired
	}
	return err
}
