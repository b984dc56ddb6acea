package auth

import (
	"errors"
	"net/http"
	"time"
)

// useTerminal is the use of a token that a user types in a terminal as a password, with any user name.
const useTerminal = "terminal"

// terminalLife equals the life of a session, because both keep the groups that the user had at the sign-in.
const terminalLife = sessionLife

// ErrHasPassword is returned for users who do not need a token for a terminal.
var ErrHasPassword = errors.New("the user has a password, or a token of a cluster")

// TerminalToken returns a token with which the user who sent r can log in from a terminal, and the time when the token
// expires. The token is for users who sign in through OIDC or with a certificate, and so have no password here. For
// other users, TerminalToken returns [ErrHasPassword].
func (a *Authority) TerminalToken(r *http.Request) (token string, ends time.Time, err error) {
	who, err := a.Authenticate(r)
	if err != nil {
		return "", ends, err
	}
	if !who.NeedsToken() {
		return "", ends, ErrHasPassword
	}
	now := a.cfg.Now()
	ends = now.Add(who.life(now, terminalLife))
	token, err = a.issue(who, useTerminal, r.Host, terminalLife)
	return token, ends, err
}

// NeedsToken reports whether the principal is a user without a password or a token to type in a terminal.
func (p *Principal) NeedsToken() bool {
	return p.IsUser() && (p.Method == MethodOIDC || p.Method == MethodCertificate)
}
