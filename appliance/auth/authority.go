package auth

import (
	"context"
	"crypto/cipher"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"skerry.dev/skerry/meta"
)

var (
	// ErrNoCredentials is returned when a request carries none: the client may be
	// asked for them.
	ErrNoCredentials = errors.New("no credentials")
	// ErrBadCredentials is returned when the name or the secret is wrong. It does
	// not say which.
	ErrBadCredentials = errors.New("wrong user name or password")
	// ErrExpired is returned, together with [ErrBadCredentials], for what was right
	// once: the client should get a new token. It does not count as a failed login.
	ErrExpired = errors.New("token expired")
)

// Source is where an Authority reads who there is and what they may do. It is
// [meta.DB].
type Source interface {
	// AccessGeneration rises whenever Access may have changed.
	AccessGeneration() uint64
	Access() (meta.Access, error)
	// GrantedSince returns the subjects whose bindings have changed since a generation. It returns false if more has
	// changed.
	GrantedSince(generation uint64) ([]meta.Grantee, bool)
	BindingsOf(g meta.Grantee) ([]meta.Binding, error)
}

// Config says what an Authority decides by.
type Config struct {
	Source Source
	// Records keeps sign-outs. If nil, only this process knows them.
	Records Records
	// Key signs the tokens of /token: 32 bytes or more, the same on every node.
	Key []byte
	// OIDC verifies the tokens of another issuer; nil knows none.
	OIDC *OIDC
	// Kubernetes knows users of its own; nil: there is no cluster.
	Kubernetes Kubernetes
	// Failed is told of every login that was refused, concurrently; nil is not.
	// Of those that the limits refuse it is told once until one passes again.
	Failed func(ctx context.Context, f Failure)
	// Front is what stands between clients and the registry. Optional.
	Front *Front
	// TokenPath returns the path of the token service for challenges. Nil means
	// always [TokenPath].
	TokenPath func() string
	// Proofs is what [Authority.Proofs] returned in an earlier process. Optional.
	Proofs []byte
	// Log gets what an operator would act on; nil discards it.
	Log *slog.Logger
	// Now is the time; nil means [time.Now].
	Now func() time.Time
}

// A Failure is a login that was refused.
type Failure struct {
	Name    string // as it was given; "" when a token did not tell
	Method  Method
	Address string // of the client, with port
	Err     error
}

// An Authority authenticates requests. It is safe for concurrent use.
type Authority struct {
	cfg     Config
	key     [32]byte // makes what verified holds useless elsewhere; immutable
	nobody  string   // compared with where there is no slow hash; immutable
	hashers chan struct{}
	// reserved is one more hasher, for passwords that were right before.
	reserved chan struct{}
	limits   *limiter
	signing  keys
	sealer   cipher.AEAD // of sessions
	sites    http.CrossOriginProtection

	refusals refusals
	uses     uses
	unsaved  unsaved
	guesses  atomic.Bool // the address of clients is guessed; it was logged

	compiling sync.Mutex // one policy is compiled at a time
	policy    atomic.Pointer[policy]

	mu       sync.RWMutex // guards what follows; never held while hashing
	verified *recent[[32]byte, *login]
	seen     *recent[seen, struct{}]
	wrong    *recent[[32]byte, string] // what was compared with this hash, and was wrong
	proven   *recent[mark, struct{}]
	proofs   chan struct{} // told when proven has more
}

// A login is a proof that was verified. It is immutable.
type login struct {
	principal  *Principal // under the policy of generation
	generation uint64
	since      time.Time // when it was verified
	chosen     bool      // by a person: it is a password that can be guessed
	// renew is what the proof is worth under another policy: nil when it is worth
	// nothing any more.
	renew func(*policy) *Principal
}

// New returns an Authority.
func New(cfg Config) (*Authority, error) {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	if cfg.TokenPath == nil {
		cfg.TokenPath = func() string { return TokenPath }
	}
	if cfg.Failed == nil {
		cfg.Failed = func(context.Context, Failure) {}
	}
	a := &Authority{
		cfg: cfg, nobody: nobodys, hashers: make(chan struct{}, hashersMax()), limits: newLimiter(cfg.Now),
		refusals: newRefusals(),
		reserved: make(chan struct{}, 1), proofs: make(chan struct{}, 1),
		verified: newRecent[[32]byte, *login](verifiedMax),
		seen:     newRecent[seen, struct{}](verifiedMax),
		wrong:    newRecent[[32]byte, string](verifiedMax),
		proven:   newRecent[mark, struct{}](provenMax),
	}
	a.readProofs(cfg.Proofs)
	_, _ = rand.Read(a.key[:]) // never fails: crypto/rand ends the process instead
	var err error
	if a.signing, err = newKeys(cfg.Key); err != nil {
		return nil, err
	}
	a.sealer, err = newSealer(cfg.Key)
	return a, err
}

// now returns the policy of this moment. It costs one atomic load while nothing
// has changed.
func (a *Authority) now() (*policy, error) {
	generation := a.cfg.Source.AccessGeneration()
	if p := a.policy.Load(); p != nil && p.generation == generation {
		return p, nil
	}
	a.compiling.Lock()
	defer a.compiling.Unlock()
	generation = a.cfg.Source.AccessGeneration() // before reading: what is read is at least as new
	if p := a.policy.Load(); p != nil && p.generation == generation {
		return p, nil
	}
	if last := a.policy.Load(); last != nil {
		if changed, ok := a.cfg.Source.GrantedSince(last.generation); ok {
			p, err := last.granted(generation, changed, a.cfg.Source.BindingsOf)
			if err != nil {
				return nil, fmt.Errorf("read who may come in: %w", err)
			}
			a.policy.Store(p)
			return p, nil
		}
	}
	access, err := a.cfg.Source.Access()
	if err != nil {
		return nil, fmt.Errorf("read who may come in: %w", err)
	}
	var anyone KubernetesUser
	if a.cfg.Kubernetes != nil {
		anyone = a.cfg.Kubernetes.Anyone()
	}
	p := compile(generation, access, anyone)
	a.policy.Store(p)
	return p, nil
}

// Authenticate returns who sent r. With [ErrNoCredentials] it returns the
// anonymous principal too. Other errors: [ErrBadCredentials], [*LimitError], and
// those of the source.
func (a *Authority) Authenticate(r *http.Request) (*Principal, error) {
	p, err := a.now()
	if err != nil {
		return nil, err
	}
	if u, ok := r.Context().Value(forwardedKey{}).(KubernetesUser); ok {
		return p.guest(u), nil
	}
	header := r.Header["Authorization"]
	if len(header) == 0 || len(header) == 1 && a.saysNothing(header[0]) {
		return a.withoutHeader(p, r)
	}
	if len(header) > 1 || len(header[0]) > credentialMax {
		return nil, ErrBadCredentials
	}
	id := a.identify(header[0])
	if isGiven(r.Context()) { // the same token is worth less if a client shows it
		id = a.identify(useSession + " " + header[0])
	}
	l := a.recall(p, id)
	if l == nil || l.chosen && !a.heeded(r, id, header[0]) {
		if l, err = a.verify(r, p, id, header[0]); err != nil {
			return nil, err
		}
		a.remember(id, l)
	}
	// Resume has checked the session of a page. A job that the page has started goes on after a sign-out.
	if o := l.principal.origin; o != nil && r.Context().Value(resumedKey{}) == nil {
		if err := a.checkOrigin(o); err != nil {
			return nil, err
		}
	}
	a.uses.note(l.principal, a.cfg.Now())
	return l.principal, nil
}

// basicOfNobody is what some clients send that have no login and are asked for
// one: an empty name and an empty password.
const basicOfNobody = "Basic Og=="

func (a *Authority) saysNothing(header string) bool {
	return header == basicOfNobody || header == bearerOfNobody && a.cfg.Kubernetes != nil
}

func (a *Authority) withoutHeader(p *policy, r *http.Request) (*Principal, error) {
	if who := p.certificate(verifiedChains(r)); who != nil {
		return who, nil
	}
	return p.anonymous, ErrNoCredentials
}

// recall returns the login that is known by id already, under the policy of now, or
// nil.
func (a *Authority) recall(p *policy, id [32]byte) *login {
	a.mu.RLock()
	l, ok := a.verified.get(id)
	a.mu.RUnlock()
	if !ok || !a.holds(l) {
		return nil
	}
	if l.generation == p.generation {
		return l
	}
	who := l.renew(p)
	if who == nil {
		return nil
	}
	renewed := *l
	renewed.principal, renewed.generation = who, p.generation
	a.remember(id, &renewed)
	return &renewed
}

// heeded reports whether a password that is known to be right counts for this client:
// always, unless its address has failed too often with the account and has never
// had the right password before. Otherwise guessing would have no limit.
func (a *Authority) heeded(r *http.Request, id [32]byte, header string) bool {
	c := proof{count: attempt{address: ClientAddress(a.cfg.Front.Original(r))}}
	here := seen{id, c.count.address}
	a.mu.RLock()
	_, before := a.seen.get(here)
	a.mu.RUnlock()
	if before {
		return true
	}
	parsed, _ := a.read(header)
	c.method, c.name, c.secret, c.count.account = parsed.method, parsed.name, parsed.secret, parsed.name
	if a.limits.wait(a.limits.guesses(c.count)...) > 0 && !a.provenAt(c, c.count.address) {
		return false
	}
	a.prove(c)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.seen.put(here, struct{}{})
	return true
}

// A seen is a right password, by its id, and an address that had it.
type seen struct {
	id      [32]byte
	address string
}

// knew says whether the proof known by id was right when it was last looked at.
func (a *Authority) knew(id [32]byte) bool {
	a.mu.RLock()
	defer a.mu.RUnlock()
	_, ok := a.verified.get(id)
	return ok
}

// holds says whether l is not over. When the clock was set back it is asked anew.
func (a *Authority) holds(l *login) bool {
	if l.principal.until.IsZero() {
		return true
	}
	now := a.cfg.Now()
	return now.Before(l.principal.until) && !now.Before(l.since.Add(-clockSkew))
}

func (a *Authority) remember(id [32]byte, l *login) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.verified.put(id, l)
}

// identify names credentials without keeping them.
func (a *Authority) identify(credentials string) [32]byte {
	var space [512]byte // on the stack, for all but long tokens
	b := append(space[:0], a.key[:]...)
	return sha256.Sum256(append(b, credentials...))
}

// accept makes a login of a verified proof; nil says that it is worth nothing.
func (a *Authority) accept(p *policy, renew func(*policy) *Principal) (*login, error) {
	who := renew(p)
	if who == nil {
		return nil, ErrBadCredentials
	}
	return &login{principal: who, generation: p.generation, since: a.cfg.Now(), renew: renew}, nil
}
