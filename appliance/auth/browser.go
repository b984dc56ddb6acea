package auth

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"
)

const (
	attemptLife = 10 * time.Minute
	useAttempt  = "sign-in"
)

var (
	// ErrAttempt is returned for the answer to a sign-in that did not begin in this browser, or took too long.
	ErrAttempt = errors.New("the sign-in did not start in this browser, or took too long")
	// ErrRefused is returned if the other server refuses the user, or if the user cancels the sign-in.
	ErrRefused = errors.New("the other server has rejected the sign-in")
	// ErrScopes is returned if the other server accepts no choice of scopes.
	ErrScopes = errors.New("the other server rejects the scopes of this client")
)

// A RetryError means that a sign-in must start again with fewer scopes. It has the results of [Authority.BeginSignIn].
type RetryError struct{ Address, Sealed string }

// Error implements error.
func (*RetryError) Error() string { return "the sign-in must be repeated with fewer scopes" }

// An externalSignIn is the state that a browser keeps while its user signs in at another server.
type externalSignIn struct {
	Server   string    `json:"server"`
	Until    time.Time `json:"until"`
	State    string    `json:"state"`    // returned in the callback URL, so that no other site can forge a callback
	Verifier string    `json:"verifier"` // proves that this registry has asked for the code (PKCE, RFC 7636)
	Nonce    string    `json:"nonce"`    // the OIDC issuer must repeat it in the ID token
	Back     string    `json:"back"`
	To       string    `json:"to"`

	Rejections int `json:"rejections,omitempty"` // see scopesAfter
}

// BeginSignIn returns the address at which the user signs in at another server. That server then redirects the browser
// to the URL back, whose handler must call [Authority.FinishSignIn]. Until then, the browser must keep sealed in a
// cookie. FinishSignIn returns the argument to unchanged.
func (a *Authority) BeginSignIn(ctx context.Context, server, back, to string) (address, sealed string, err error) {
	return a.beginSignIn(ctx, externalSignIn{Server: server, Back: back, To: to})
}

// beginSignIn gives t a new deadline and new secrets, and returns the results of [Authority.BeginSignIn].
func (a *Authority) beginSignIn(ctx context.Context, t externalSignIn) (address, sealed string, err error) {
	client, err := a.client(ctx, t.Server)
	if err != nil {
		return "", "", err
	}
	if client.Scopes = scopesAfter(t.Rejections, client.Scopes); client.Scopes == nil && t.Rejections > 0 {
		return "", "", ErrScopes
	}
	t.Until = a.cfg.Now().Add(attemptLife)
	t.State, t.Verifier, t.Nonce = rand.Text(), oauth2.GenerateVerifier(), rand.Text()
	plain, err := json.Marshal(t)
	if err != nil {
		return "", "", fmt.Errorf("encode sign-in: %w", err)
	}
	address = client.config(t.Back).AuthCodeURL(t.State, oauth2.S256ChallengeOption(t.Verifier), oidc.Nonce(t.Nonce))
	return address, a.Seal(useAttempt, plain), nil
}

// FinishSignIn returns a session for the user who has signed in at another server, and the argument to of
// [Authority.BeginSignIn]. The query of r must have the answer of the server. FinishSignIn returns [ErrAttempt] if the
// answer does not match sealed, and [ErrRefused] if the server refuses the sign-in. It can also return a
// [*RetryError], [ErrScopes], and the errors of [Authority.SignIn].
func (a *Authority) FinishSignIn(r *http.Request, server, sealed string) (session, to string, err error) {
	var t externalSignIn
	plain, err := a.Unseal(useAttempt, sealed)
	q := r.URL.Query()
	if err != nil || json.Unmarshal(plain, &t) != nil || t.Server != server || !a.cfg.Now().Before(t.Until) ||
		subtle.ConstantTimeCompare([]byte(t.State), []byte(q.Get("state"))) != 1 {
		return "", "", ErrAttempt
	}
	if q.Get("error") == invalidScope && server != serverOpenShift { // OpenShift needs all its scopes
		t.Rejections++
		address, next, err := a.beginSignIn(r.Context(), t)
		if err != nil {
			return "", t.To, err
		}
		return "", t.To, &RetryError{address, next}
	}
	if reason := q.Get("error"); reason != "" {
		return "", t.To, fmt.Errorf("%w: %.100q: %.300q", ErrRefused, reason, q.Get("error_description"))
	}
	client, err := a.client(r.Context(), server)
	if err != nil {
		return "", t.To, err
	}
	token, err := client.exchange(r.Context(), t, q.Get("code"))
	if err != nil {
		return "", t.To, err
	}
	if o := a.cfg.OIDC.byKey(server); o != nil {
		id, _ := token.Extra("id_token").(string)
		session, err = a.signInIssued(r, o, id, t.Nonce)
	} else {
		session, err = a.signInOpenShift(r, token.AccessToken)
	}
	return session, t.To, err
}

// signInIssued returns a session for the user in an ID token that the issuer o has given to this registry. The
// session outlives that token, because ID tokens are often valid for only a few minutes.
func (a *Authority) signInIssued(r *http.Request, o *OIDC, token, nonce string) (string, error) {
	p, err := a.currentPolicy()
	if err != nil {
		return "", err
	}
	l, err := a.try(r, parsedCredentials{method: MethodOIDC},
		func(ctx context.Context, _ parsedCredentials) (*verifiedLogin, error) {
			u, err := a.cfg.OIDC.verify(ctx, o, token, a.cfg.Now)
			switch {
			case errors.Is(err, ErrUnavailable):
				return nil, err
			case err != nil:
				a.cfg.Log.WarnContext(ctx, "token of the OIDC issuer rejected", "err", err)
				return nil, errors.Join(ErrBadCredentials, err)
			case u.nonce != nonce:
				return nil, fmt.Errorf("%w: the token belongs to another sign-in", ErrBadCredentials)
			}
			u.until = time.Time{} // the session outlives the token
			return a.acceptIssued(p, u)
		})
	if err != nil {
		return "", err
	}
	bearer, err := a.issue(l.principal, useSession, r.Host, sessionLife)
	if err != nil {
		return "", err
	}
	return a.begin(l.principal, session{Bearer: bearer})
}

// signInOpenShift returns a session with a token that the cluster has given to this registry itself.
func (a *Authority) signInOpenShift(r *http.Request, token string) (string, error) {
	in := resumed(r.Clone(r.Context()), session{Bearer: token, Given: true})
	who, err := a.Authenticate(in)
	if err != nil {
		return "", err
	}
	return a.begin(who, session{Bearer: token, Given: true})
}
