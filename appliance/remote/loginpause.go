package remote

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/google/go-containerregistry/pkg/authn"

	"skerry.dev/skerry/appliance/oci/naming"
)

const (
	// rejectedPause is how long a rejected password is not sent again. A registry may check it with a directory that
	// locks the account, and that forgets wrong passwords only after 30 minutes without one.
	rejectedPause = time.Hour
	// firstPause is the first pause of a password that has worked, because the registry may have had a short fault.
	firstPause = 5 * time.Minute
	// Once in each trialEvery, one request tries a password, and the others wait for it up to trialWait. Otherwise many
	// pulls that start together would each send a wrong password.
	trialEvery, trialWait = time.Minute, 3 * time.Second
)

// A hostLogin is a login for one registry.
type hostLogin struct {
	host string
	auth authn.AuthConfig
}

// A passwordState decides when a password may be sent. It is safe for concurrent use.
type passwordState struct {
	mu        sync.Mutex
	worked    bool
	rejection *Error    // nil unless the password is paused
	until     time.Time // the end of the pause
	trial     chan struct{}
	trialAt   time.Time
}

// awaitTrial waits for a running trial, or begins one. The caller must call done after its request.
func (p *passwordState) awaitTrial(ctx context.Context) (done func()) {
	p.mu.Lock()
	begins := time.Since(p.trialAt) > trialEvery
	if begins {
		p.trial, p.trialAt = make(chan struct{}), time.Now()
	}
	trial, left := p.trial, trialWait-time.Since(p.trialAt)
	p.mu.Unlock()
	if begins {
		return func() { close(trial) }
	}
	select {
	case <-trial:
	case <-time.After(left):
	case <-ctx.Done():
	}
	return func() {}
}

// paused returns the error for a paused password, or nil. At the end of the pause, it begins the next one, and tells
// one caller to check the password.
func (p *passwordState) paused() (e *Error, check bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.rejection == nil {
		return nil, false
	}
	if check = !time.Now().Before(p.until); check {
		p.until = time.Now().Add(rejectedPause)
	}
	e = new(*p.rejection)
	e.Err = fmt.Errorf("%w; to keep the account from being locked, this password is not sent again before %s",
		cmp.Or(e.Err, ErrLogin), p.until.UTC().Format("15:04 UTC"))
	return e, check
}

// record records the result of a request. A success ends no pause, because it may have used an older token.
func (p *passwordState) record(e *Error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.worked = p.worked || e == nil
	if !isWrongLogin(e) {
		return
	}
	p.rejection, p.until = new(*e), time.Now().Add(rejectedPause)
	if p.worked {
		p.until = time.Now().Add(firstPause)
	}
}

func (p *passwordState) resume() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.rejection = nil
}

func isWrongLogin(e *Error) bool {
	return e != nil && e.wrongLogin && !errors.As(e, new(*withheldError))
}

// Resume ends the pause of the login that [Client.Ping] uses for r, because the registry has accepted it.
func (c *Client) Resume(r Repository) {
	if all := r.Logins.Of(r.Name, ""); len(all) > 0 {
		c.passwordOf(r.Name, all[0]).resume()
	}
}

func (c *Client) passwordOf(host string, login Login) *passwordState {
	fresh := new(passwordState)
	known, _, _ := c.passwords.PeekOrAdd(hostLogin{naming.Host(host), login.auth}, fresh)
	return cmp.Or(known, fresh)
}

// tryUnlessPaused is [Client.tryLogin], but does not repeat a password that the registry has rejected.
func (c *Client) tryUnlessPaused(ctx context.Context, q request, login Login) (*http.Response, *Error) {
	if login.auth.Password == "" {
		return c.tryLogin(ctx, q, login)
	}
	p := c.passwordOf(q.at.RegistryStr(), login)
	defer p.awaitTrial(ctx)()
	if e, check := p.paused(); check && !isWrongLogin(c.logInOnly(ctx, q, login)) {
		p.resume()
	} else if e != nil {
		e.From = q.of.Name
		return nil, e
	}
	response, e := c.tryLogin(ctx, q, login)
	if e != nil && e.general && e.Status == http.StatusUnauthorized && !e.wrongLogin {
		e.wrongLogin = isWrongLogin(c.logInOnly(ctx, q, login)) // a token service may reject only this repository
	}
	p.record(e)
	return response, e
}
