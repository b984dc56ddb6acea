package auth

import (
	"cmp"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"skerry.dev/skerry/appliance/fips"
	"skerry.dev/skerry/meta"
)

const (
	tokenLife   = 5 * time.Minute
	refreshLife = 90 * 24 * time.Hour
	clockSkew   = time.Minute // how far the clock of another node may be ahead

	issuer     = "skerry"
	useAccess  = "access"
	useRefresh = "refresh"
	keyMin     = 32
)

// hashKey has [Config.Key], for hashes that grant nothing. No rotation replaces it, because stored data has such
// hashes.
type hashKey struct{ key []byte }

// fingerprint returns a keyed hash of the stored hash of a secret. It binds a token to the secret without revealing the
// stored hash.
func (k hashKey) fingerprint(hash string) string {
	if key, ok := parseDerived(hash); ok && key.inherited != "" {
		return key.inherited
	}
	mac := hmac.New(sha256.New, k.key)
	mac.Write([]byte("bound to "))
	mac.Write([]byte(hash))
	return base64.RawURLEncoding.EncodeToString(mac.Sum(nil)[:16])
}

// A Scope is one entry in the access list of a token, in the format of the distribution token specification.
type Scope struct {
	Type    string   `json:"type"` // "repository" or "registry"
	Name    string   `json:"name"`
	Actions []string `json:"actions"`
}

// claims is the payload of the registry's own tokens. Access has the requested actions that the policy allowed when the
// token was issued. The policy is checked again at each use.
type claims struct {
	jwt.Claims
	Use    string           `json:"use"`
	Kind   meta.SubjectKind `json:"kind,omitempty"` // empty for an anonymous client
	Groups []string         `json:"groups,omitempty"`
	Method Method           `json:"method"`
	Bound  string           `json:"bound,omitempty"` // fingerprint of the secret that the client logged in with
	Access []Scope          `json:"access"`
	// DeniedPush has the repositories for [Principal.PreparesPush].
	DeniedPush []string `json:"deniedPush,omitempty"`
	// GroupSums replaces Groups if these are too long; see [Authority.packGroups].
	GroupSums string `json:"sums,omitempty"`
	// Sessions has the IDs of the sessions from which the token was derived. The token ends if any of them ends.
	Sessions []string `json:"sessions,omitempty"`
	// Epoch is the epoch of the user when the token was issued.
	Epoch int64 `json:"epoch,omitempty"`
	// OIDC identifies the issuer at which the user has logged in. The tokens of release 1.11 lack it.
	OIDC string `json:"oidc,omitempty"`
	// Credential is the secret of the token with which the client logged in. Only a refresh token has it.
	Credential string `json:"credential,omitempty"`

	key string // the ID of the key that has verified the token
}

// epoch returns the epoch of a token. If the token has none, the end of the second in which it was issued counts.
func (c claims) epoch() int64 {
	return cmp.Or(c.Epoch, c.IssuedAt.Time().Add(time.Second).UnixMilli()-1)
}

// issue signs a token for who. The token is valid for life, but does not outlive the credentials of who.
func (a *Authority) issue(who *Principal, use, audience string, life time.Duration) (string, error) {
	return a.signClaims(who, a.claimsFor(who, use, audience, life))
}

// claimsFor returns the claims of [Authority.issue]. They have no access list.
func (a *Authority) claimsFor(who *Principal, use, audience string, life time.Duration) claims {
	now := a.cfg.Now()
	life = who.life(now, life)
	c := claims{
		Issuer: issuer, Subject: who.Name, Audience: jwt.Audience{audience}, ID: rand.Text(),
		IssuedAt: jwt.NewNumericDate(now), NotBefore: jwt.NewNumericDate(now), Expiry: jwt.NewNumericDate(now.Add(life)),
		Use: use, Kind: who.Kind, Method: who.Method, Bound: who.bound,
	}
	if c.Bound == "" {
		c.Groups, c.GroupSums = a.packGroups(who) // no account stores these groups
	}
	if who.issuer != nil {
		c.OIDC = who.issuer.id()
	}
	// An access token expires within minutes. It gets no sessions, so that pulls need no check for sign-outs.
	if o := who.origin; o != nil && use != useAccess {
		c.Sessions = o.sessions[:min(len(o.sessions), originsMax)]
	}
	return c
}

func (a *Authority) signClaims(who *Principal, c claims) (string, error) {
	ring, err := a.currentKeys()
	if err != nil {
		return "", err
	}
	if who.key != nil && ring.find(*who.key) == nil { // a running request must not trade a dropped key for the new one
		return "", errDroppedKey
	}
	c.Epoch = a.policy.Load().epochOf(who)

	raw, err := jwt.Signed(ring.keys[0].signer).Claims(c).Serialize()
	if err != nil {
		return "", fmt.Errorf("sign token: %w", err)
	}
	return raw, nil
}

// open verifies a token that this registry issued for one of the uses. Its errors wrap [ErrBadCredentials], and also
// [ErrExpired] if the token has expired. open accepts any audience, because proxies and clients use different names,
// and a registry can be renamed. That is safe, since no other registry has the key.
func (a *Authority) open(raw string, uses ...string) (c claims, err error) {
	if err := fips.CheckJWT(raw); err != nil {
		return c, fmt.Errorf("%w: %w", &Refusal{Reason: err.Error()}, err)
	}
	token, err := jwt.ParseSigned(raw, []jose.SignatureAlgorithm{jose.HS256})
	if err != nil {
		return c, &Refusal{Reason: "the token is malformed"}
	}
	ring, err := a.currentKeys()
	if err != nil {
		return c, err
	}
	c.key = token.Headers[0].KeyID
	key := ring.find(c.key)
	if key == nil {
		return c, errDroppedKey
	}
	if err := token.Claims(key.secret, &c); err != nil {
		return c, &Refusal{Reason: "the token's signature is wrong; the token is damaged, or is from another registry"}
	}
	now := a.cfg.Now()
	switch {
	case c.Issuer != issuer, c.Expiry == nil, c.IssuedAt == nil, len(c.Audience) == 0:
		return c, &Refusal{Reason: "the token lacks a required claim"}
	case !slices.Contains(uses, c.Use):
		return c, &Refusal{Reason: fmt.Sprintf("the token was issued for %q, and is not valid for this login", c.Use)}
	case !now.Before(c.Expiry.Time()):
		return c, errEnded("the token expired at " + c.Expiry.Time().UTC().Format(time.RFC3339))
	case c.IssuedAt.Time().After(now.Add(clockSkew)):
		// A clock was set back. If the token were accepted, it would be valid for longer than intended.
		return c, errEnded("the token was issued in the future; check the clocks of the nodes")
	}
	return c, nil
}

// bearer verifies a token of this registry: an access token, the token in a [session], or a token of
// [Authority.TerminalToken]. Only an access token has a scope. Only a terminal token is accepted as the password of a
// named user.
func (a *Authority) bearer(p *policy, c parsedCredentials) (*verifiedLogin, error) {
	uses := []string{useTerminal}
	if c.name == "" {
		uses = append(uses, useAccess, useSession)
	}
	token, err := a.open(c.secret, uses...)
	if err != nil {
		return nil, err
	}
	var narrow *scope
	if token.Use == useAccess {
		narrow = scopeOf(token.Access)
		narrow.deniedPush = token.DeniedPush
	}
	l, err := a.accept(p, func(p *policy) *Principal {
		who := a.bearerOf(p, token)
		if who != nil {
			who.scope = narrow
			who.until = token.Expiry.Time()
			who.origin = originOf(token)
		}
		return who
	})
	if err != nil {
		return nil, errHolderChanged
	}
	return l, nil
}

// bearerOf returns the principal of a verified token that this registry has signed, or nil if its login has ended.
// It decides that for all uses of tokens, and reads only memory. The caller must check for a sign-out.
func (a *Authority) bearerOf(p *policy, c claims) *Principal {
	if a.ring.Load().find(c.key) == nil {
		return nil
	}
	who := a.holder(p, c)
	if who == nil || c.epoch() < p.epochOf(who) {
		return nil
	}
	who.key = &c.key
	return who
}

// holder returns the principal to which this registry issued a token. It returns nil if the account or the robot has
// since been deleted, has expired, is stopped, or has another secret, or if the OIDC issuer was removed.
func (a *Authority) holder(p *policy, c claims) *Principal {
	var who *Principal
	var hash string
	switch {
	case c.Kind == "":
		nobody := *p.anonymous // a copy, because the caller sets its scope
		return &nobody
	case c.Kind == meta.SubjectToken:
		t, ok := p.tokens[c.Subject]
		if !ok || !t.Expires.IsZero() && !a.cfg.Now().Before(t.Expires) {
			return nil
		}
		if who, hash = p.robot(t, c.Method), boundTo(t); who == nil {
			return nil
		}
		who.until = t.Expires
	case c.Method == MethodPassword:
		account, ok := p.accounts.get(c.Subject)
		if !ok {
			return nil
		}
		if who, hash = p.account(account, nil, c.Method), p.bindingOf(account); who == nil {
			return nil
		}
	case c.Method == MethodOIDC:
		return p.issuedUser(a.cfg.OIDC.ofLogin(c), c.Subject, a.unpackGroups(p, c))
	case c.Method == MethodCertificate:
		if account, ok := p.accounts.get(c.Subject); ok {
			return p.account(account, a.unpackGroups(p, c), c.Method)
		}
		fallthrough
	default:
		return p.principal(meta.SubjectUser, c.Subject, a.unpackGroups(p, c), c.Method)
	}
	who.bound = a.signing.fingerprint(hash)
	if !hmac.Equal([]byte(who.bound), []byte(c.Bound)) {
		return nil
	}
	return who
}

// issuedByRegistry reports whether a signed token names this registry as its issuer. It verifies nothing.
func issuedByRegistry(raw string) bool { return unverified(raw).Issuer == issuer }

// unverifiedClaims are the claims that decide who verifies a token.
type unverifiedClaims struct {
	Issuer   string          `json:"iss"`
	Audience json.RawMessage `json:"aud"`
}

// unverified returns the claims of a signed token, or the zero value if the token is malformed.
func unverified(raw string) unverifiedClaims { return unverifiedAs[unverifiedClaims](raw) }

func unverifiedAs[T any](raw string) T {
	var c, zero T
	_, rest, _ := strings.Cut(raw, ".")
	payload, _, _ := strings.Cut(rest, ".")
	b, err := base64.RawURLEncoding.DecodeString(payload)
	if err != nil || json.Unmarshal(b, &c) != nil {
		return zero
	}
	return c
}
