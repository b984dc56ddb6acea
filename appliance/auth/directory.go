package auth

import (
	"context"
	"errors"
	"strings"

	"skerry.dev/skerry/appliance/lazy"
)

// Directories checks passwords with the LDAP directories of a company. It must be safe for concurrent use.
type Directories interface {
	// Names returns the names of the directories. Each request calls it, so it must be cheap. The result is immutable.
	Names() []string
	// Login checks a password, and creates or updates the account. name is in lower case, and no local account has it.
	// Login returns a [*Refusal], a [*LimitError], an [*UnavailableError] or the error of ctx.
	Login(ctx context.Context, name, password string) (Accepted, error)
}

// Accepted is a login that a directory has accepted.
type Accepted struct {
	Account string
	Binding string // see [Member.Binding]
	// Holds reports whether the login may still be used without a new call of Login. It must be cheap.
	Holds func() bool
}

// A Refusal is [ErrBadCredentials] with a known reason, such as that of a directory or of a signed token.
type Refusal struct {
	Sentence string // for the client; "" if the client must not learn more than that the login is wrong
	Reason   string // for the audit log
}

// Error returns the message for the client.
func (r *Refusal) Error() string {
	if r.Sentence == "" {
		return ErrBadCredentials.Error()
	}
	return r.Sentence
}

// Unwrap returns [ErrBadCredentials].
func (*Refusal) Unwrap() error { return ErrBadCredentials }

// Told returns the reason for a refused login that the client may know, or "".
func Told(err error) string {
	if r := new(Refusal); errors.As(err, &r) {
		return r.Sentence
	}
	return ""
}

// BareName returns a name without the domain of DOMAIN\name or name@domain.
func BareName(name string) string {
	name, _, _ = strings.Cut(name[strings.LastIndexByte(name, '\\')+1:], "@")
	return name
}

// directories returns the names of the directories.
func (a *Authority) directories() []string {
	if a.cfg.Directories == nil {
		return nil
	}
	return a.cfg.Directories.Names()
}

// openshiftForm matches the tokens of OpenShift's OAuth server. No person chooses such a password.
var openshiftForm = lazy.Regexp(`^sha256~[A-Za-z0-9_-]{43}$`)

// routeLogin decides who checks the secret of a Basic login, and gives the login the name under which it is counted. It
// returns false if the secret must be refused without a check.
//
// The registry cannot forbid passwords in a directory that look like tokens, and a Kubernetes cluster must not see one.
func (p *policy) routeLogin(c *parsedCredentials) bool {
	if c.method == MethodKubernetes && len(p.directories) > 0 && !openshiftForm().MatchString(c.secret) {
		exact, _ := p.accountByName(c.name)
		bare, _ := p.accountByName(BareName(c.name))
		switch {
		case strings.HasPrefix(c.secret, openshiftToken):
			c.method = MethodPassword
		case isMember(exact), isMember(bare):
			return false // it may also be a token, which the directory must not see
		}
	}
	if c.method != MethodPassword {
		return true
	}
	if account, ok := p.accountByName(c.name); ok && !isMember(account) {
		c.name = account.Name
	} else {
		c.name = strings.ToLower(c.name)
		c.directory = len(p.directories) > 0
	}
	return true
}

// asked marks the proofs in Authority.wrong that a directory was asked about.
const asked = "directory"

// verifyWithDirectories checks a password with the directories.
//
// A new password counts as a guess for its name before the answer is known. A remembered password passes while the
// directory is away or slow, so each other answer tells a guesser that the password is not the remembered one.
func (a *Authority) verifyWithDirectories(ctx context.Context, c parsedCredentials) (*verifiedLogin, error) {
	buckets := a.limits.guessBuckets(c.count)
	fresh := !a.knownWrong(c.id, asked)
	if fresh {
		a.noteWrong(c.id, asked)
		a.limits.recordFailure(buckets[0], a.limits.accountGuessBucket(c.count))
	}
	accepted, err := a.cfg.Directories.Login(ctx, c.name, c.secret)
	if err != nil {
		if fresh && !errors.Is(err, ErrUnavailable) { // an outage must not delay the local accounts of this address
			a.limits.recordFailure(buckets[1])
		}
		return nil, err
	}
	p, err := a.currentPolicy() // with the account that the login has created
	if err != nil {
		return nil, err
	}
	name := c.name
	bound := a.signing.fingerprint(accepted.Binding)
	l, err := a.accept(p, func(p *policy) *Principal {
		account, ok := p.accounts.get(accepted.Account)
		if !ok || p.bindingOf(account) != accepted.Binding || p.isLocal(name) || p.isLocal(account.Name) {
			return nil
		}
		who := p.account(account, nil, MethodPassword)
		if who != nil {
			who.bound = bound
		}
		return who
	})
	if err == nil {
		l.chosen, l.holds = true, accepted.Holds
		a.prove(c)
	}
	return l, err
}

// sentBy returns the key in Authority.sent. The key stays in memory, unlike a [provenAddress].
func (a *Authority) sentBy(c parsedCredentials, address string) passwordSource {
	return passwordSource{a.identify(c.name + ":" + c.secret), address}
}
