package auth

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"skerry.dev/skerry/meta"
)

// Docker stores a refresh token instead of the password, and never replaces it. So the refresh token of a login with a
// token carries that token's secret, and only the secret counts. It is signed nevertheless, so that all refresh tokens
// have one format (ADR 152).

// issueRefresh returns the refresh token for a request.
func (a *Authority) issueRefresh(q tokenRequest, audience string) (string, error) {
	c := a.claimsFor(q.who, useRefresh, audience, refreshLife)
	if q.who.Kind == meta.SubjectToken && strings.HasPrefix(q.shown, TokenPrefix) { // not a token from a session
		c.Credential = q.shown
	}
	return a.signClaims(q.who, c)
}

// refreshed verifies a refresh token, and returns the principal to which it was issued.
func (a *Authority) refreshed(r *http.Request, raw string) (*Principal, error) {
	p, err := a.currentPolicy()
	if err != nil {
		return nil, err
	}
	carried := unverifiedAs[claims](raw)
	c := parsedCredentials{method: methodRegistry, name: carried.Subject}
	if strings.HasPrefix(carried.Credential, TokenPrefix) {
		c.method, c.secret = MethodToken, carried.Credential
	}
	l, err := a.withCatchUp(p, func(p, unconfirmed *policy) (*verifiedLogin, error) {
		c.unconfirmed = unconfirmed
		return a.try(r, c, func(_ context.Context, c parsedCredentials) (*verifiedLogin, error) {
			switch {
			case len(raw) > credentialMax:
				return nil, &Refusal{Reason: "the token is too long"}
			case c.method == MethodToken:
				return a.verifyCarried(p, c)
			}
			return a.verifySigned(p, raw)
		})
	})
	if errors.Is(err, ErrExpired) && Told(err) == "" {
		return nil, &Refusal{Sentence: "the login has expired or was revoked; log in again"}
	}
	if err != nil {
		return nil, err
	}
	return l.principal, nil
}

// verifyCarried verifies the secret in a refresh token. An unknown secret counts as a failed login, as a password does.
func (a *Authority) verifyCarried(p *policy, c parsedCredentials) (*verifiedLogin, error) {
	l, err := a.robot(p, c)
	if err == nil || errors.Is(err, ErrExpired) {
		return l, err
	}
	return nil, &Refusal{
		Sentence: "the token of this login was revoked; log in again with a valid token", Reason: "token revoked",
	}
}

// verifySigned verifies a refresh token that carries no secret.
func (a *Authority) verifySigned(p *policy, raw string) (*verifiedLogin, error) {
	c, err := a.open(raw, useRefresh)
	if err != nil {
		return nil, err
	}
	if o := originOf(c); o != nil {
		if err := a.checkOrigin(o); err != nil {
			return nil, err
		}
	}
	l, err := a.accept(p, func(p *policy) *Principal { return a.bearerOf(p, c) })
	if err != nil {
		return nil, errHolderChanged
	}
	return l, nil
}
