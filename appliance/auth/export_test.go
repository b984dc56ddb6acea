package auth

import (
	"context"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4/jwt"
	"golang.org/x/crypto/bcrypt"
)

// These are the limits that the tests reach.
var (
	HashersMax      = hashersMax
	AddressFailures = addressFailures
	AccountFailures = accountFailures
	FailuresHere    = accountFailuresHere
	PauseHere       = accountPauseHere
	FlightsMax      = flightsMax
	VerifiedMax     = verifiedMax
	LimitedKeysMax  = limitedKeysMax
	TokenLife       = tokenLife
	RefreshLife     = refreshLife
	ClockSkew       = clockSkew
)

// Nobodys is the dummy hash for names without an account.
const Nobodys = nobodys

// Cheapen makes a wrong login as fast as a comparison with a hash of Cheap. At the real cost, one comparison takes a
// second under the race detector.
func (a *Authority) Cheapen() {
	a.nobody = strings.TrimPrefix(Cheap("nobody's"), schemeBcrypt)
	a.rounds = 10
}

// Cheap is like HashPassword, with the lowest cost of bcrypt.
func Cheap(plain string) string {
	h, err := bcrypt.GenerateFromPassword([]byte(plain), bcrypt.MinCost)
	if err != nil {
		panic(err)
	}
	return schemeBcrypt + string(h)
}

// Hold occupies a hasher until release is called.
func (a *Authority) Hold() (release func()) {
	a.hashers <- struct{}{}
	return func() { <-a.hashers }
}

// Sizes returns the numbers of cached logins and of buckets.
func (a *Authority) Sizes() (verified, limited int) {
	a.mu.RLock()
	defer a.mu.RUnlock()
	a.limits.mu.Lock()
	defer a.limits.mu.Unlock()
	return a.verified.len(), a.limits.buckets.len()
}

// Sign signs arbitrary claims with the key of the Authority.
func (a *Authority) Sign(c map[string]any) (string, error) { return sign(a.ring.Load().keys[0], c) }

// SignWith signs claims with another key.
func SignWith(key []byte, c map[string]any) (string, error) {
	k, err := newRingKey(TokenKey{Secret: key})
	if err != nil {
		return "", err
	}
	return sign(k, c)
}

func sign(k ringKey, c map[string]any) (string, error) {
	return jwt.Signed(k.signer).Claims(c).Serialize()
}

// Ready reports whether the keys of the issuer have been fetched.
func (o *OIDC) Ready() bool { return o.keys.Load() != nil }

// Fetch fetches the keys once.
func (o *OIDC) Fetch(ctx context.Context) error { return o.fetch(ctx) }

// Age backdates the last fetch, so that a token with an unknown key causes a new fetch.
func (o *OIDC) Age() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.fetched = o.fetched.Add(-keysRetry)
}

// IssueFor issues a token for a principal that was authenticated earlier.
func (a *Authority) IssueFor(who *Principal) error {
	_, err := a.issue(who, useSession, "registry", time.Hour)
	return err
}

// UserOf returns the principal of a user with a verified token of o.
func (a *Authority) UserOf(o *OIDC, name string, groups ...string) (*Principal, error) {
	p, err := a.currentPolicy()
	if err != nil {
		return nil, err
	}
	return p.issuedUser(o, name, groups), nil
}
