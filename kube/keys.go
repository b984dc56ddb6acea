package kube

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
	authenticationv1 "k8s.io/api/authentication/v1"

	"skerry.dev/skerry/appliance/fips"
)

// clockSkew is how much the clocks of this machine and the cluster may differ.
const clockSkew = time.Minute

// audience is the audience of tokens that the kubelet requests for pulling images from registries like this one. The
// API server does not accept such tokens, so a stolen one is useless elsewhere.
const audience = "skerry"

// accountPrefix begins the names of service accounts.
const accountPrefix = "system:serviceaccount:"

// errNoKeys is returned if no keys were read before the cluster became unavailable.
var errNoKeys = errors.New("the keys of its service accounts are unknown")

// tokenKeys verify the tokens of service accounts without the cluster. They are immutable.
type tokenKeys struct {
	issuer string
	set    jose.JSONWebKeySet
}

// algorithms returns the algorithms with which Kubernetes signs tokens.
func algorithms() []jose.SignatureAlgorithm {
	return []jose.SignatureAlgorithm{jose.RS256, jose.ES256, jose.ES384, jose.ES512}
}

// parseToken parses a token without verifying it.
func parseToken(raw string) (*jwt.JSONWebToken, error) {
	if err := fips.CheckJWT(raw); err != nil {
		return nil, err
	}
	return jwt.ParseSigned(raw, algorithms())
}

// fetchKeys reads the current keys.
func (c *Cluster) fetchKeys(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, callMax)
	defer cancel()
	var found struct {
		Issuer string `json:"issuer"`
	}
	if err := c.client.read(ctx, "/.well-known/openid-configuration", &found); err != nil {
		return err
	}
	var published struct {
		Keys []json.RawMessage `json:"keys"`
	}
	if err := c.client.read(ctx, "/openid/v1/jwks", &published); err != nil {
		return err
	}
	set := signingKeys(published.Keys)
	if len(set.Keys) == 0 {
		return errors.New("the API server publishes no key for signatures")
	}
	c.keys.Store(&tokenKeys{found.Issuer, set})
	return nil
}

// signingKeys returns the keys that can have signed a token. All others must be ignored, for example those of an
// unknown type (RFC 7517, section 5).
func signingKeys(published []json.RawMessage) (set jose.JSONWebKeySet) {
	for _, raw := range published {
		var k jose.JSONWebKey
		var err error
		fips.Identifiers.Run(func() { err = json.Unmarshal(raw, &k) }) // computes the thumbprint of a certificate
		if err == nil && k.IsPublic() && (k.Use == "" || k.Use == "sig") &&
			(k.Algorithm == "" || slices.Contains(algorithms(), jose.SignatureAlgorithm(k.Algorithm))) {
			set.Keys = append(set.Keys, k)
		}
	}
	return set
}

// A serviceAccount has the claims about the service account in its token.
type serviceAccount struct {
	Kubernetes struct {
		Namespace string `json:"namespace"`
		Account   struct {
			Name string `json:"name"`
			UID  string `json:"uid"`
		} `json:"serviceaccount"`
	} `json:"kubernetes.io"`
}

// verify returns the service account that a token belongs to. It cannot tell whether the account or its pod was
// deleted, because only the cluster knows that.
func (k *tokenKeys) verify(raw string, accepted []string, now time.Time) (User, error) {
	if k == nil {
		return User{}, errNoKeys
	}
	token, err := parseToken(raw)
	if err != nil {
		return User{}, errors.New("this is not a token of a service account")
	}
	var c jwt.Claims
	var of serviceAccount
	if err := token.Claims(k.set, &c, &of); err != nil {
		return User{}, fmt.Errorf("verify token: %w", err)
	}
	// The token must be for us or for the API server. If no audience of the server is known yet, it is the issuer, which
	// is the default.
	if len(accepted) == 0 {
		accepted = []string{k.issuer}
	}
	wanted := jwt.Expected{Issuer: k.issuer, AnyAudience: append(jwt.Audience{audience}, accepted...), Time: now}
	if err := c.ValidateWithLeeway(wanted, clockSkew); err != nil {
		return User{}, fmt.Errorf("verify token: %w", err)
	}
	namespace := of.Kubernetes.Namespace
	account := of.Kubernetes.Account
	name := accountPrefix + namespace + ":" + account.Name
	if c.Expiry == nil || namespace == "" || account.Name == "" || c.Subject != name {
		return User{}, errors.New("verify token: it names no service account")
	}
	return User{
		Name: name, UID: account.UID,
		Groups: []string{"system:authenticated", "system:serviceaccounts", "system:serviceaccounts:" + namespace},
	}, nil
}

// signed reports whether the cluster has issued a token, so that it was valid once. Claims of a token without a valid
// signature prove nothing.
func (k *tokenKeys) signed(raw string) bool {
	if k == nil {
		return false
	}
	token, err := parseToken(raw)
	return err == nil && token.Claims(k.set, &jwt.Claims{}) == nil
}

// audiences has the names for which the API server accepts tokens (kube-apiserver --api-audiences). They are learned
// from its answers, and used while it is unavailable. They are not kept over a restart, because the keys and the rights
// of users are not, either.
type audiences struct {
	mu    sync.Mutex // guards known
	known []string   // only appended to
}

// add adds audiences.
func (a *audiences) add(names ...string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, name := range names {
		if !slices.Contains(a.known, name) {
			a.known = append(a.known, name)
		}
	}
}

// list returns all audiences. The caller must not change the result.
func (a *audiences) list() []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.known
}

// accepted returns the audiences for which the API server has accepted a token. If its answer has no audiences, they
// are those of the server itself, which are known if the token has only one.
func accepted(raw string, status authenticationv1.TokenReviewStatus) []string {
	own := unverified(raw).Audience
	switch {
	case own.Contains(audience): // the server was asked about this audience only
		return nil
	case len(status.Audiences) > 0:
		return status.Audiences
	case len(own) == 1 && strings.HasPrefix(status.User.Username, accountPrefix):
		return own
	}
	return nil
}

// tokenExpired reports whether a token has expired according to its own claims, so that the cluster need not be asked.
func tokenExpired(raw string, now time.Time) bool {
	end := unverified(raw).Expiry
	return end != nil && end.Time().Before(now.Add(-clockSkew))
}

// wantedFor returns the audiences that a token must have. nil means those of the API server. It is safe to use the
// unverified claims of the token, because the cluster verifies them.
func wantedFor(raw string) []string {
	if unverified(raw).Audience.Contains(audience) {
		return []string{audience}
	}
	return nil
}

// unverified returns the claims of a token without verifying them. They are empty if it is no token of a service
// account.
func unverified(raw string) (c jwt.Claims) {
	token, err := parseToken(raw)
	if err != nil || token.UnsafeClaimsWithoutVerification(&c) != nil {
		return jwt.Claims{}
	}
	return c
}
