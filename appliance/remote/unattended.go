package remote

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"time"
)

// rejectedPause is how long loops do not resend a rejected password. A registry may check it with a directory that
// locks the account, and that forgets wrong passwords only after 30 minutes without one.
const rejectedPause = time.Hour

type unattendedKey struct{}

// Unattended marks the requests of a loop. They do not repeat a rejected login for an hour, unless another request has
// succeeded with it.
func Unattended(ctx context.Context) context.Context {
	return context.WithValue(ctx, unattendedKey{}, true)
}

// A hostLogin is a login for one registry.
type hostLogin struct {
	host  string
	login Login
}

// A pausedLogin is the rejection that loops get instead of sending the login.
type pausedLogin struct {
	cause Error
	until time.Time
}

// tryLogin sends a request with one login, and records the result for the status.
func (c *Client) tryLogin(ctx context.Context, q request, login Login) (*http.Response, *Error) {
	key := hostLogin{q.at.RegistryStr(), login}
	unattended := login != Login{} && ctx.Value(unattendedKey{}) != nil
	if p, _ := c.paused.Get(key); unattended && time.Now().Before(p.until) {
		p.cause.From = q.of.Name
		return nil, &p.cause
	}
	response, e := c.askAs(ctx, q, login)
	checked := e != nil && mayHideRefusal(login, e)
	if checked {
		e = cmp.Or(c.checkLogin(ctx, q, login, e), e)
	}
	switch {
	case e == nil:
		c.paused.Remove(key)
	case abandoned(ctx):
		return nil, e
	case unattended && e.general && e.Status == http.StatusUnauthorized && !errors.As(e, new(*withheldError)):
		if checked || c.logInOnly(ctx, q, login) != nil { // a token service may reject only this repository
			c.paused.Add(key, pausedLogin{*e, time.Now().Add(rejectedPause)})
		}
	}
	c.note(q, login, e)
	c.statuses.recordTransfer(q, login, response, e)
	return response, e
}
