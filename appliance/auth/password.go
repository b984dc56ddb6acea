package auth

import (
	"context"
	"errors"
	"fmt"
)

var (
	// errRepeated is [ErrBadCredentials] for a login whose equal has just failed. It does not count as a new guess.
	errRepeated = fmt.Errorf("%w", ErrBadCredentials)
	errCrowded  = errors.New("too many different passwords wait to be checked")
)

// A hashCallKey identifies the logins that share one hash. Proven logins have their own key, so that they never wait
// for one that queues behind guesses.
type hashCallKey struct {
	id     [32]byte
	proven bool
}

// password compares a password with the slow hash of its account. A wrong password takes the time of a slow hash,
// even if the account has a fast hash or does not exist. Equal logins share that hash, and its result is cached. So
// clients that repeat an outdated password use up neither CPU nor the attempts of other clients.
//
// A login waits for as long as its client does.
func (a *Authority) password(ctx context.Context, c parsedCredentials) (*verifiedLogin, error) {
	f := hashCallKey{c.id, a.provenAt(c, c.count.address)}
	for {
		hashed, first, err := a.joinHashCall(f)
		if err != nil {
			return nil, err
		}
		if first {
			defer a.endHashCall(f)
			return a.hash(ctx, c, f.proven)
		}
		select {
		case <-hashed:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		// There is no result if the first client has gone, or if the limits have refused it.
		if l, _, err := a.recheckPassword(c); !errors.Is(err, errGuess) {
			return l, err
		}
	}
}

// joinHashCall joins the logins that share one hash. If first is true, the caller must compute the hash, and then call
// endHashCall.
func (a *Authority) joinHashCall(f hashCallKey) (hashed <-chan struct{}, first bool, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if hashed, ok := a.hashCalls[f]; ok {
		return hashed, false, nil
	}
	if len(a.hashCalls) >= flightsMax && !f.proven {
		return nil, false, &UnavailableError{Err: errCrowded, Sentence: errCrowded.Error() + "; try again in a minute"}
	}
	a.hashCalls[f] = make(chan struct{})
	return nil, true, nil
}

func (a *Authority) endHashCall(f hashCallKey) {
	a.mu.Lock()
	defer a.mu.Unlock()
	close(a.hashCalls[f])
	delete(a.hashCalls, f)
}

// hash waits for a free hasher, and compares the password. A proven password may also use the reserved hasher, so that
// it does not queue behind guesses.
func (a *Authority) hash(ctx context.Context, c parsedCredentials, proven bool) (*verifiedLogin, error) {
	var reserved chan struct{} // a nil channel is never ready
	if proven {
		reserved = a.reserved
	}
	select {
	case a.hashers <- struct{}{}:
		defer func() { <-a.hashers }()
	case reserved <- struct{}{}:
		defer func() { <-reserved }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	l, p, err := a.recheckPassword(c)
	if !errors.Is(err, errGuess) {
		return l, err
	}
	hash := p.accounts.secret(c.name)
	if !a.matchesSlow(p, hash, c.secret) {
		a.noteWrong(c.id, hash)
		return nil, ErrBadCredentials
	}
	if l, err = a.cacheLogin(p, c, hash); err == nil {
		a.prove(c)
		a.prepareRehash(ctx, c, hash)
	}
	return l, err
}

// matchesSlow reports whether hash is a slow hash of plain. A wrong password costs one hash of each scheme in use, so
// the time reveals neither whether the account exists, nor its scheme.
func (a *Authority) matchesSlow(p *policy, hash, plain string) bool {
	key, derived := parseDerived(hash)
	if derived && key.matches(plain) {
		return true
	}
	if (!a.cfg.FIPS || p.hasSecret(IsBcrypt)) && matchesBcrypt(hash, plain, a.nobody) {
		return true
	}
	if !derived && (a.cfg.FIPS || p.hasSecret(isPBKDF2)) {
		_, _ = derive(plain, a.rounds, "") // only spends the time
	}
	return false
}

// hasSecret reports whether any account has a secret of a kind.
func (p *policy) hasSecret(is func(hash string) bool) bool {
	for account := range p.accounts.all {
		if is(account.Secret) {
			return true
		}
	}
	return false
}

// recheckPassword looks at a password again after a wait. Meanwhile, other attempts may have exceeded the limits or
// compared the same password, or the password may have changed. If a hash is still needed, it returns errGuess and the
// policy.
func (a *Authority) recheckPassword(c parsedCredentials) (*verifiedLogin, *policy, error) {
	if wait := a.guessDelay(c); wait > 0 {
		return nil, nil, &LimitError{RetryAfter: wait}
	}
	p, err := a.currentPolicy()
	if err != nil {
		return nil, nil, err
	}
	if l := a.recall(p, c.id); l != nil {
		a.prove(c)
		return l, p, nil
	}
	if a.knownWrong(c.id, p.accounts.secret(c.name)) {
		return nil, p, errRepeated
	}
	return nil, p, errGuess
}

// knownWrong reports whether the proof with this id was compared with hash before, and did not match.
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

// cacheLogin caches and returns the login for a password that matches hash.
func (a *Authority) cacheLogin(p *policy, c parsedCredentials, hash string) (*verifiedLogin, error) {
	bound := a.signing.fingerprint(hash)
	l, err := a.accept(p, func(p *policy) *Principal {
		account, ok := p.accounts.get(c.name)
		if !ok || a.signing.fingerprint(account.Secret) != bound {
			return nil // the account was deleted, or its password was changed
		}
		who := p.account(account, nil, MethodPassword)
		if who != nil {
			who.bound = bound
		}
		return who
	})
	if err == nil {
		l.chosen = IsBcrypt(hash) || isPBKDF2(hash)
		a.remember(c.id, l)
	}
	return l, err
}
