package auth

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"net/http"
	"strings"
	"time"

	"skerry.dev/skerry/meta"
)

// A proof is credentials as they were sent.
type proof struct {
	method Method // what it looks like
	name   string // "" with a bearer
	secret string
	id     [32]byte // under which it is remembered
	count  attempt
	again  bool // it was right before, and had to be asked for again
}

// errGuess says that a proof cannot be judged without a slow hash or another
// server. The limits decide first whether that is worth it.
var errGuess = errors.New("not looked at yet")

// verify looks at credentials that are not remembered.
func (a *Authority) verify(r *http.Request, p *policy, id [32]byte, header string) (*login, error) {
	c, ok := a.read(header)
	c.id, c.again = id, a.knew(id)
	return a.try(r, c, func(ctx context.Context, c proof) (*login, error) {
		if !ok {
			return nil, ErrBadCredentials
		}
		return a.check(ctx, p, c)
	})
}

// try runs a login. check must cost next to nothing, because it runs whatever failed
// before: so failures of others never keep out a client whose secret can be
// judged at once. If check returns errGuess, the limits apply before guess runs.
func (a *Authority) try(
	r *http.Request, c proof, check func(context.Context, proof) (*login, error),
) (*login, error) {
	ctx := r.Context()
	r = a.cfg.Front.Original(r)
	c.count = attempt{ClientAddress(r), cmp.Or(c.name, string(c.method))}
	if c.method == MethodKubernetes { // the user name that is sent with a token has no meaning
		c.count.account = string(c.method) + " " + c.name
	}
	l, err := check(ctx, c)
	guessed := errors.Is(err, errGuess)
	if guessed {
		// The cluster is asked again, but what it refused before is no new guess.
		guessed = c.method != MethodKubernetes || !a.knownWrong(c.id, "")
		if wait := a.held(c); wait > 0 && guessed {
			news := a.limits.refused(append(a.limits.guesses(c.count), a.limits.guessesAnywhere(c.count))...)
			return nil, a.tooMany(ctx, r, c, wait, news)
		}
		l, err = a.guess(ctx, c)
	}
	if !errors.Is(err, ErrBadCredentials) {
		return l, err
	}
	refusals := a.limits.refusals(c.count)
	if !errors.Is(err, ErrExpired) {
		if wait := a.limits.wait(refusals...); wait > 0 && !guessed {
			return nil, a.tooMany(ctx, r, c, wait, a.limits.refused(refusals...))
		}
		a.limits.failed(refusals...)
		if guessed {
			a.limits.failed(append(a.limits.guesses(c.count), a.limits.guessesAnywhere(c.count))...)
		}
	}
	// That a signed token ends is how things go; that a robot's does, somebody should know.
	if !errors.Is(err, ErrExpired) || c.method == MethodToken {
		a.refusals.failed[c.method].Inc()
		a.cfg.Failed(ctx, Failure{Name: c.name, Method: c.method, Address: r.RemoteAddr, Err: err})
	}
	return nil, err
}

// tooMany returns the error for an attempt that has to wait. It reports the attempt
// if that is news.
func (a *Authority) tooMany(
	ctx context.Context, r *http.Request, c proof, wait time.Duration, news bool,
) error {
	err := &LimitError{wait}
	a.refusals.limited[c.method].Inc()
	if news {
		a.cfg.Failed(ctx, Failure{Name: c.name, Method: c.method, Address: r.RemoteAddr, Err: err})
	}
	return err
}

// held returns how long a guess has to wait. A password that was right at this
// address before never waits. A password that was right at another address waits
// only for the failures of this one: otherwise an attacker could lock the account's
// owner out, or try passwords without limit.
func (a *Authority) held(c proof) time.Duration {
	here := a.limits.wait(a.limits.guesses(c.count)...)
	anywhere := a.limits.wait(a.limits.guessesAnywhere(c.count))
	if c.method == MethodKubernetes { // no account here is under attack
		anywhere = 0
	}
	switch {
	case c.again && c.method != MethodPassword, here == 0 && anywhere == 0, a.provenAt(c, c.count.address):
		return 0
	case here < anywhere && a.provenAt(c, anyAddress):
		return here
	}
	return max(here, anywhere)
}

// ocUser is the name that oc registry login stores with the token of a user, whatever the name of the user is.
const ocUser = "user"

// read takes a header apart. ok is false when it is none of ours.
func (a *Authority) read(header string) (c proof, ok bool) {
	scheme, rest, _ := strings.Cut(header, " ")
	bearer := strings.EqualFold(scheme, "Bearer")
	switch {
	case bearer:
		c.secret = strings.TrimSpace(rest)
		ok = c.secret != ""
	case strings.EqualFold(scheme, "Basic"):
		raw, err := base64.StdEncoding.DecodeString(strings.TrimSpace(rest))
		c.name, c.secret, ok = strings.Cut(string(raw), ":")
		ok = ok && err == nil
		if c.name == ocUser && (strings.HasPrefix(c.secret, TokenPrefix) || looksSigned(c.secret) && ours(c.secret)) {
			c.name = "" // the token tells whose it is
		}
	}
	c.method = a.methodOf(c, bearer)
	return c, ok
}

// methodOf tells by its form what a secret is.
func (a *Authority) methodOf(c proof, bearer bool) Method {
	switch {
	case a.foreign(c, bearer):
		return MethodKubernetes
	case strings.HasPrefix(c.secret, TokenPrefix):
		return MethodToken
	case looksSigned(c.secret) && (c.name == "" || a.cfg.OIDC != nil || ours(c.secret)):
		return MethodOIDC // or one of our own, as a bearer
	}
	return MethodPassword
}

// looksSigned says whether s could be a signed token: three parts, the first a
// JSON object.
func looksSigned(s string) bool { return strings.HasPrefix(s, "eyJ") && strings.Count(s, ".") == 2 }

// check judges what can be judged at once. It returns errGuess for all else.
func (a *Authority) check(ctx context.Context, p *policy, c proof) (*login, error) {
	switch {
	case c.method == MethodKubernetes:
		return nil, errGuess
	case c.method == MethodToken:
		return a.robot(p, c)
	case c.method == MethodOIDC && ours(c.secret):
		return a.bearer(p, c)
	case c.method == MethodOIDC:
		return a.issued(ctx, p, c)
	case c.name == "":
		return nil, ErrBadCredentials // a bearer of no form that we know
	}
	hash := p.accounts[c.name].Secret
	switch {
	case matchesFast(hash, c.secret):
		return a.passed(p, c, hash)
	case a.knownWrong(c.id, hash):
		return nil, ErrBadCredentials
	}
	return nil, errGuess
}

// guess judges the rest.
func (a *Authority) guess(ctx context.Context, c proof) (*login, error) {
	if c.method != MethodKubernetes {
		return a.password(ctx, c)
	}
	p, err := a.now()
	if err != nil {
		return nil, err
	}
	l, err := a.guest(ctx, p, c)
	if errors.Is(err, ErrBadCredentials) {
		a.noteWrong(c.id, "")
	}
	return l, err
}

// password compares a password with the slow hash of its account. A wrong one takes
// the time of one slow hash, whatever the account's hash is, and also when there is
// no account. It is remembered, so that a client that repeats an old password
// uses up neither processors nor the attempts of others.
func (a *Authority) password(ctx context.Context, c proof) (*login, error) {
	leave, err := a.turn(ctx, a.provenAt(c, c.count.address))
	if err != nil {
		return nil, err
	}
	defer leave()
	// Meanwhile others may have failed as this may, or passed with the same, or the
	// password may have been changed.
	if wait := a.held(c); wait > 0 {
		return nil, &LimitError{wait}
	}
	p, err := a.now()
	if err != nil {
		return nil, err
	}
	if l := a.recall(p, c.id); l != nil {
		a.prove(c)
		return l, nil
	}
	hash := p.accounts[c.name].Secret
	if a.knownWrong(c.id, hash) {
		return nil, ErrBadCredentials
	}
	if !matchesSlow(hash, c.secret, a.nobody) {
		a.noteWrong(c.id, hash)
		return nil, ErrBadCredentials
	}
	l, err := a.passed(p, c, hash)
	if err == nil {
		a.prove(c)
	}
	return l, err
}

// knownWrong reports whether the proof known by id was compared with hash before, and
// was wrong.
func (a *Authority) knownWrong(id [32]byte, hash string) bool {
	a.mu.RLock()
	defer a.mu.RUnlock()
	compared, ok := a.wrong.get(id)
	return ok && compared == hash
}

func (a *Authority) noteWrong(id [32]byte, hash string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.wrong.put(id, hash)
}

// turn waits until a slow hash may be computed. Then the caller must call leave. A
// proven password need not queue behind guesses. The error is a [*LimitError], or
// that of ctx.
func (a *Authority) turn(ctx context.Context, proven bool) (leave func(), err error) {
	wait := time.NewTimer(hashWait)
	defer wait.Stop()
	var reserved chan struct{} // nil: never ready
	if proven {
		reserved = a.reserved
	}
	select {
	case a.hashers <- struct{}{}:
		return func() { <-a.hashers }, nil
	case reserved <- struct{}{}:
		return func() { <-reserved }, nil
	case <-wait.C:
		return nil, &LimitError{hashWait}
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// passed remembers that the secret is that of hash.
func (a *Authority) passed(p *policy, c proof, hash string) (*login, error) {
	l, err := a.accept(p, func(p *policy) *Principal {
		account, ok := p.accounts[c.name]
		if !ok || account.Secret != hash {
			return nil // it was changed since
		}
		who := p.account(account, nil, MethodPassword)
		who.bound = a.signing.fingerprint(hash)
		return who
	})
	if err == nil {
		l.chosen = strings.HasPrefix(hash, schemeBcrypt)
		a.remember(c.id, l)
	}
	return l, err
}

// robot finds a robot by its secret. As the password of a Basic login the name
// must be the robot's.
func (a *Authority) robot(p *policy, c proof) (*login, error) {
	name, ok := p.secrets[sha256.Sum256([]byte(c.secret))]
	if !ok || c.name != "" && c.name != name {
		return nil, ErrBadCredentials
	}
	t := p.tokens[name]
	if !t.Expires.IsZero() && !a.cfg.Now().Before(t.Expires) {
		return nil, errors.Join(ErrBadCredentials, ErrExpired)
	}
	return a.accept(p, func(p *policy) *Principal {
		if now, ok := p.tokens[name]; !ok || now.Secret != t.Secret {
			return nil
		}
		who := p.robot(t, MethodToken)
		if who != nil {
			who.bound, who.until = a.signing.fingerprint(boundTo(t)), t.Expires
		}
		return who
	})
}

// issued checks a token of another issuer. Its user has no account here, even if
// one has the same name.
func (a *Authority) issued(ctx context.Context, p *policy, c proof) (*login, error) {
	if a.cfg.OIDC == nil {
		return nil, ErrBadCredentials
	}
	user, err := a.cfg.OIDC.verify(ctx, c.secret, a.cfg.Now)
	if errors.Is(err, ErrUnavailable) {
		return nil, err
	}
	if err != nil {
		if a.limits.wait(a.limits.refusals(c.count)...) == 0 {
			a.cfg.Log.WarnContext(ctx, "token of the OIDC issuer refused", "err", err)
		}
		return nil, errors.Join(ErrBadCredentials, expired(err))
	}
	return a.accept(p, func(p *policy) *Principal {
		who := p.principal(meta.SubjectUser, user.name, user.groups, MethodOIDC)
		who.until = user.until
		return who
	})
}
