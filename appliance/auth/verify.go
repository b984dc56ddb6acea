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
)

// A parsedCredentials is the credentials of a request, parsed but not yet verified.
type parsedCredentials struct {
	method    Method // guessed from the form of the secret
	name      string // "" for a bearer token
	secret    string
	id        [32]byte // the key in the caches
	count     attemptKeys
	again     bool // the proof was valid before, but its cached login has ended
	directory bool // the proof is a password that the directories must check

	unconfirmed *policy // the policy that checks the proof, if it may be outdated; see withCatchUp
}

// errGuess is returned by a check if a proof needs a bcrypt hash or another server. The limits then decide whether that
// expensive check may run.
var errGuess = errors.New("not looked at yet")

// verify checks credentials that have no valid login in the cache.
func (a *Authority) verify(r *http.Request, p *policy, id [32]byte, header string) (*verifiedLogin, error) {
	return a.withCatchUp(p, func(p, unconfirmed *policy) (*verifiedLogin, error) {
		c, ok := a.read(header)
		c.unconfirmed = unconfirmed
		ok = ok && (c.name == "" || p.routeLogin(&c))
		c.id, c.again = id, a.wasValidToken(id)
		return a.try(r, c, func(ctx context.Context, c parsedCredentials) (*verifiedLogin, error) {
			if !ok {
				return nil, ErrBadCredentials
			}
			return a.check(ctx, p, c)
		})
	})
}

// try runs a login attempt, and applies the limits. check must be cheap, because it runs even if the limits are
// exceeded. So failures of other clients never lock out a client whose secret is cheap to check. If check returns
// errGuess, try applies the limits and then calls guess.
func (a *Authority) try(
	r *http.Request, c parsedCredentials, check func(context.Context, parsedCredentials) (*verifiedLogin, error),
) (*verifiedLogin, error) {
	ctx := r.Context()
	r = a.cfg.Front.Original(r)
	c.count = attemptKeys{ClientAddress(r), cmp.Or(c.name, string(c.method))}
	if c.method == MethodKubernetes { // the user name that is sent with a token has no meaning
		c.count.account = string(c.method) + " " + c.name
	}
	l, err := check(ctx, c)
	guessed := errors.Is(err, errGuess)
	if guessed {
		// A token that the cluster has refused before is sent to it again, but does not count as a new guess.
		guessed = c.method != MethodKubernetes || !a.knownWrong(c.id, "")
		if wait := a.guessDelay(c); wait > 0 && guessed {
			news := a.limits.recordRefusal(append(a.limits.guessBuckets(c.count), a.limits.accountGuessBucket(c.count))...)
			return nil, a.tooMany(ctx, r, c, &LimitError{RetryAfter: wait}, news)
		}
		l, err = a.guess(ctx, c)
		guessed = guessed && !errors.Is(err, errRepeated) && !c.directory // member counts its own guesses
	}
	if errors.Is(err, ErrBadCredentials) {
		if guessed && !errors.Is(err, ErrExpired) { // first, so that a slow leader allows no further guesses
			a.limits.recordFailure(append(a.limits.guessBuckets(c.count), a.limits.accountGuessBucket(c.count))...)
		}
		err = cmp.Or(a.confirmRejection(ctx, c), err)
	}
	return l, a.count(ctx, r, c, err, guessed)
}

// count records the result of an attempt for the limits, the metrics and Config.Failed. It returns the error for the
// client.
func (a *Authority) count(ctx context.Context, r *http.Request, c parsedCredentials, err error, guessed bool) error {
	if limit := new(LimitError); c.directory && errors.As(err, &limit) {
		return a.tooMany(ctx, r, c, limit, limit.First)
	}
	if !errors.Is(err, ErrBadCredentials) {
		return err
	}
	refusals := a.limits.refusalBuckets(c.count)
	if !errors.Is(err, ErrExpired) {
		if wait := a.limits.wait(refusals...); wait > 0 && !guessed {
			return a.tooMany(ctx, r, c, &LimitError{RetryAfter: wait}, a.limits.recordRefusal(refusals...))
		}
		a.limits.recordFailure(refusals...)
	}
	// Signed tokens expire all the time, so do not report them. An expired robot needs the attention of an operator.
	if !errors.Is(err, ErrExpired) || c.method == MethodToken {
		a.refusals.failed[c.method].Inc()
		a.reportFailure(ctx, r, c, err)
	} else if c.name != "" { // a stored password, such as a pull secret, does not renew itself
		a.reportFailure(ctx, r, c, err)
	}
	return err
}

// tooMany counts an attempt that must wait, and returns its error. If news is true, it also calls Config.Failed.
func (a *Authority) tooMany(
	ctx context.Context, r *http.Request, c parsedCredentials, err *LimitError, news bool,
) error {
	a.refusals.limited[c.method].Inc()
	if news {
		a.reportFailure(ctx, r, c, err)
	}
	return err
}

// guessDelay returns how long a guess must wait. A password that was right from this address before never waits. A
// password that was right from another address waits only for the limits of this address. With the limit of the
// account, an attacker could lock the owner out; with no limit, an attacker could try any number of passwords.
func (a *Authority) guessDelay(c parsedCredentials) time.Duration {
	here := a.limits.wait(a.limits.guessBuckets(c.count)...)
	anywhere := a.limits.wait(a.limits.accountGuessBucket(c.count))
	if c.method == MethodKubernetes { // the token belongs to no account, so the limit of accounts does not apply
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

// read parses an Authorization header. ok is false if the header is malformed, or is neither Basic nor Bearer.
func (a *Authority) read(header string) (c parsedCredentials, ok bool) {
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
		if c.name == ocUser &&
			(strings.HasPrefix(c.secret, TokenPrefix) || looksSigned(c.secret) && issuedByRegistry(c.secret)) {
			c.name = "" // the token identifies its user
		}
	}
	c.method = a.methodOf(c, bearer)
	return c, ok
}

// methodOf returns the method of a proof, judging by the form of its secret.
func (a *Authority) methodOf(c parsedCredentials, bearer bool) Method {
	switch {
	case a.foreign(c, bearer):
		return MethodKubernetes
	case strings.HasPrefix(c.secret, TokenPrefix):
		return MethodToken
	case looksSigned(c.secret) && issuedByRegistry(c.secret):
		return methodRegistry
	case looksSigned(c.secret) && (c.name == "" || len(a.cfg.OIDC) > 0):
		return MethodOIDC
	}
	return MethodPassword
}

// looksSigned reports whether s has the form of a JWT: three parts, of which the first is a JSON object in base64.
func looksSigned(s string) bool { return strings.HasPrefix(s, "eyJ") && strings.Count(s, ".") == 2 }

// check verifies the proofs that are cheap to verify. It returns errGuess for all others.
func (a *Authority) check(ctx context.Context, p *policy, c parsedCredentials) (*verifiedLogin, error) {
	switch {
	case c.method == MethodKubernetes, c.directory:
		return nil, errGuess
	case c.method == MethodToken:
		return a.robot(p, c)
	case c.method == methodRegistry:
		return a.bearer(p, c)
	case c.method == MethodOIDC:
		return a.verifyOIDCToken(ctx, p, c)
	case c.name == "":
		return nil, ErrBadCredentials // a bearer token of an unknown form
	}
	hash := p.accounts.secret(c.name)
	switch {
	case matchesFast(hash, c.secret):
		return a.cacheLogin(p, c, hash)
	case a.knownWrong(c.id, hash):
		return nil, ErrBadCredentials
	}
	return nil, errGuess
}

// guess verifies the proofs for which check returns errGuess: chosen passwords, and tokens of the Kubernetes cluster.
func (a *Authority) guess(ctx context.Context, c parsedCredentials) (*verifiedLogin, error) {
	if c.directory {
		return a.verifyWithDirectories(ctx, c)
	}
	if c.method != MethodKubernetes {
		return a.password(ctx, c)
	}
	p, err := a.currentPolicy()
	if err != nil {
		return nil, err
	}
	l, err := a.verifyWithKubernetes(ctx, p, c)
	if errors.Is(err, ErrBadCredentials) {
		a.noteWrong(c.id, "")
	}
	return l, err
}

// robot finds a robot by its secret. In a Basic login with a name, the name must be the robot's.
func (a *Authority) robot(p *policy, c parsedCredentials) (*verifiedLogin, error) {
	name, ok := p.secrets[sha256.Sum256([]byte(c.secret))]
	if !ok || c.name != "" && c.name != name {
		return nil, ErrBadCredentials
	}
	t := p.tokens[name]
	if !t.Expires.IsZero() && !a.cfg.Now().Before(t.Expires) {
		return nil, errTokenExpired(t)
	}
	return a.accept(p, func(p *policy) *Principal {
		if now, ok := p.tokens[name]; !ok || now.Secret != t.Secret {
			return nil
		}
		who := p.robot(t, MethodToken)
		if who != nil {
			who.bound = a.signing.fingerprint(boundTo(t))
			who.until = t.Expires
		}
		return who
	})
}

// verifyOIDCToken verifies a token of an OIDC issuer. The user of the token never acts as an account, even if an
// account has the same name.
func (a *Authority) verifyOIDCToken(ctx context.Context, p *policy, c parsedCredentials) (*verifiedLogin, error) {
	if len(a.cfg.OIDC) == 0 {
		return nil, &Refusal{Reason: "the token does not name this registry as its issuer, and no OIDC issuer is set up"}
	}
	user, err := a.cfg.OIDC.verify(ctx, a.cfg.OIDC.of(c.secret), c.secret, a.cfg.Now)
	if errors.Is(err, ErrUnavailable) {
		return nil, err
	}
	if err != nil {
		a.warnLimited(ctx, "token of the OIDC issuer rejected", err)
		return nil, errors.Join(&Refusal{Reason: err.Error()}, expired(err))
	}
	return a.acceptIssued(p, user)
}

// acceptIssued returns the login for the user in a verified token of an OIDC issuer.
func (a *Authority) acceptIssued(p *policy, u oidcUser) (*verifiedLogin, error) {
	if p.rejects(u.name) {
		return nil, errDisabled(u.name)
	}
	return a.accept(p, func(p *policy) *Principal {
		who := p.issuedUser(u.issuer, u.name, u.groups)
		if who != nil {
			who.until = u.until
		}
		return who
	})
}
