package directory

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/auth/ldap"
)

const (
	// rememberedWaits is how long a remembered login waits for the directory. The client has its answer within 2 seconds.
	rememberedWaits = 1800 * time.Millisecond
	// answerLifeMax is how long a login is refused again without a search, which would show a change of the entry.
	answerLifeMax = 30 * time.Second
	// flightsMax limits the logins that wait for their turn.
	flightsMax = 4096
	nameMax    = 255
)

// A pendingLogin is a login that is at the directories. Equal logins share it. It goes on if its clients stop waiting,
// so that a late "no" still ends a remembered login.
type pendingLogin struct {
	began  time.Time
	cancel context.CancelFunc
	done   chan struct{} // closed when the fields below are set

	at    *provider
	login *cachedLogin
	err   error
}

// A loginRequest is a login that a client has sent.
type loginRequest struct {
	name, password string
	key            passwordHash
	set            *providerSet
	// last is the remembered login, and at is its directory. Both are nil if there is none.
	last *cachedLogin
	at   *provider
}

func errCrowded() error {
	return unavailable("too many logins wait for the directory; try again in a minute")
}

// Login implements [auth.Directories].
func (d *Directories) Login(ctx context.Context, name, password string) (a auth.Accepted, err error) {
	result := "accepted"
	defer func() { d.metrics.count(result, err) }()
	if !isName(name) || !ldap.Sendable(password) {
		return a, &auth.Refusal{Reason: "the name or the password is empty, too long, or has control characters"}
	}
	q := loginRequest{name: name, password: password, key: d.sum(name, password), set: d.current()}
	if !q.loadCachedLogin() {
		var f *pendingLogin
		if f, err = d.await(ctx, q); err == nil {
			return f.at.accepted(f.login), nil
		}
		if !errors.Is(err, auth.ErrUnavailable) || q.last == nil || !q.at.validDuringOutage(q.last) {
			return a, err
		}
	}
	result = "remembered"
	return q.at.accepted(q.last), nil
}

// loadCachedLogin sets the remembered login of a request. It reports whether that may be accepted without asking the
// directory.
func (r *loginRequest) loadCachedLogin() bool {
	r.at, r.last = nil, nil
	for _, p := range r.set.all {
		if l := p.cache.get(r.key); l != nil && p.accountUnchanged(l) {
			r.at, r.last = p, l
		}
	}
	return r.last != nil && r.at.validFromCache(r.last)
}

// isName reports whether a name may be sent to a directory.
func isName(name string) bool {
	return len(name) <= nameMax && utf8.ValidString(name) && !strings.ContainsFunc(name, unicode.IsControl) &&
		strings.TrimSpace(name[strings.LastIndexByte(name, '\\')+1:]) != ""
}

// accountUnchanged reports whether the account of a login is still as it was, and can be used.
func (p *provider) accountUnchanged(l *cachedLogin) bool {
	account, err := p.d.cfg.Meta.Account(l.account)
	m, _ := auth.MemberOf(account)
	return err == nil && m.Stopped == "" && m.Binding() == l.binding
}

// validDuringOutage reports whether a login may be accepted if the directory gives no answer.
func (p *provider) validDuringOutage(l *cachedLogin) bool {
	return !l.forgotten.Load() && p.d.within(l.accepted, p.spec.KeepLogins)
}

// validFromCache reports whether a login may be accepted without asking the directory.
func (p *provider) validFromCache(l *cachedLogin) bool {
	known := knownFor
	if p.spec.KeepLogins > 0 {
		known = min(known, p.spec.KeepLogins)
	}
	if p.isUnreachable() {
		known = p.spec.KeepLogins
	}
	return !p.retired.Load() && !l.forgotten.Load() && p.d.within(l.accepted, known)
}

func (p *provider) accepted(l *cachedLogin) auth.Accepted {
	return auth.Accepted{Account: l.account, Binding: l.binding, Holds: func() bool { return p.validFromCache(l) }}
}

// await returns the answer of the directories. For a remembered login it waits only briefly.
func (d *Directories) await(ctx context.Context, q loginRequest) (*pendingLogin, error) {
	if a := q.set.refusals.get(q.key); a.err != nil && d.age(a.given) < a.life &&
		a.generation == d.cfg.Meta.AccessGeneration() {
		return nil, a.err
	}
	f := d.joinLogin(ctx, q)
	if f == nil {
		return nil, errCrowded()
	}
	var enough <-chan time.Time // a nil channel is never ready
	if q.last != nil && q.at.validDuringOutage(q.last) {
		enough = time.After(rememberedWaits - time.Since(f.began))
	}
	select {
	case <-f.done:
		return f, f.err
	case <-enough:
		return nil, q.at.unavailable()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// joinLogin returns the pendingLogin of a request, and starts it if necessary. It returns nil if there are too many.
func (d *Directories) joinLogin(ctx context.Context, q loginRequest) *pendingLogin {
	d.mu.Lock()
	defer d.mu.Unlock()
	if f := d.pendingLogins[q.key]; f != nil || d.closed || len(d.pendingLogins) >= flightsMax {
		return f
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	f := &pendingLogin{began: time.Now(), cancel: cancel, done: make(chan struct{})}
	d.pendingLogins[q.key] = f
	go func() { // ends with the timeouts in runLogin, or with Close
		defer close(f.done)
		defer cancel()
		d.runLogin(ctx, q, f)
		d.mu.Lock()
		defer d.mu.Unlock()
		delete(d.pendingLogins, q.key)
	}()
	return f
}

// runLogin waits for its turn, asks the directories, and keeps a refusal for a short time.
func (d *Directories) runLogin(ctx context.Context, q loginRequest, f *pendingLogin) {
	const queueMax = 4 * time.Second // with ldap.Patience, less than the 15 seconds that docker waits

	// Another login may have ended between the request's look at the cache and the start of this one.
	if q.loadCachedLogin() {
		f.at, f.login = q.at, q.last
		return
	}
	select {
	case d.asks <- struct{}{}:
		defer func() { <-d.asks }()
	case <-time.After(queueMax):
		f.err = errCrowded()
		return
	}
	ctx, cancel := context.WithTimeout(ctx, ldap.Patience)
	defer cancel()
	f.at, f.login, f.err = d.ask(ctx, q)
	d.metrics.seconds.Observe(time.Since(f.began).Seconds())
	again, limit := f.err, new(auth.LimitError)
	if errors.As(f.err, &limit) {
		again = &auth.LimitError{RetryAfter: limit.RetryAfter, Reason: limit.Reason} // without First
	}
	if limit.Reason != "" || errors.Is(f.err, auth.ErrBadCredentials) {
		// A person who has mended the cause gets in at the second attempt. A program in a loop asks ever more rarely.
		var life time.Duration
		if last := q.set.refusals.get(q.key); last.err != nil || errors.As(f.err, new(wrongPasswordError)) {
			life = min(answerLifeMax, max(time.Second, 2*last.life))
		}
		q.set.refusals.put(q.key, cachedRefusal{again, d.now(), life, d.cfg.Meta.AccessGeneration()})
	} else if f.err == nil {
		q.set.refusals.put(q.key, cachedRefusal{})
	}
}

// cancelLogins ends all pending logins, and waits for them.
func (d *Directories) cancelLogins() {
	d.mu.Lock()
	d.closed = true
	all := slices.Collect(maps.Values(d.pendingLogins))
	d.mu.Unlock()
	for _, f := range all {
		f.cancel()
	}
	for _, f := range all {
		<-f.done
	}
}
