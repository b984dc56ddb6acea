package auth

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"skerry.dev/skerry/meta"
)

const (
	// expiryNotice is the longest warning before a token expires. Tokens with a shorter life are meant to expire.
	expiryNotice = 14 * 24 * time.Hour
	// expiredShown is how long the warning lasts afterwards.
	expiredShown = 7 * 24 * time.Hour
)

// errTokenExpired returns the error for a client that has the right secret of an expired token.
func errTokenExpired(t meta.Token) error {
	return fmt.Errorf("%w: %w", ErrExpired, &Refusal{
		Sentence: "the token expired on " + t.Expires.UTC().Format(time.DateOnly) +
			"; ask its owner or an administrator to renew it",
		Reason: ErrExpired.Error() + ": " + t.Name,
	})
}

// ExpiresSoon reports whether a long-lived token expires soon, or has just expired. The warning takes at most the last
// quarter of its life.
func ExpiresSoon(created, expires, now time.Time) bool {
	life, left := expires.Sub(created), expires.Sub(now)
	return !expires.IsZero() && life > expiryNotice && left < min(expiryNotice, life/4) && left > -expiredShown
}

// ExpiringTokens returns the tokens for which [ExpiresSoon] holds, the earliest first. It omits those whose owner
// cannot log in.
func (a *Authority) ExpiringTokens() (all []meta.Token, err error) {
	p, err := a.currentPolicy()
	if err != nil {
		return nil, err
	}
	now := a.cfg.Now()
	for _, t := range p.tokens {
		if ExpiresSoon(t.Created, t.Expires, now) && p.robot(t, MethodToken) != nil {
			all = append(all, t)
		}
	}
	slices.SortFunc(all, func(x, y meta.Token) int {
		return cmp.Or(x.Expires.Compare(y.Expires), cmp.Compare(x.Name, y.Name))
	})
	return all, nil
}
