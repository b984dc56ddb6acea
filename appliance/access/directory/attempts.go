package directory

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/auth/ldap"
)

// These limits keep the registry from locking people out of the directory. Active Directory often locks an account
// after 5 wrong passwords in 30 minutes.
const (
	wrongMax    = 3
	wrongWindow = 30 * time.Minute
	wrongFor    = 24 * time.Hour // how long a wrong password is not sent again, at most
	// pardonsMax limits how often a modified entry resets the limits without an accepted password in between.
	pardonsMax = 2
)

// failedAttempts has the wrong passwords that this node has sent for one entry.
type failedAttempts struct {
	used time.Time // guarded by loginCache.mu

	mu      sync.Mutex      // guards the fields below; held during a bind, so that parallel guesses cannot pass the limit
	changed string          // the last change of the password that was seen
	wrong   []failedAttempt // oldest first
	told    bool            // the limit has refused a login since the last bind

	// If the directory hides when a password changes, any modification of the entry may be a new password.
	version  string // the last one that was seen
	restless bool   // a wrong password has modified the entry, so its version means nothing
	pardons  int
}

type failedAttempt struct {
	password passwordHash
	sent     timestamp
	// lock is the lock that the entry had. OpenLDAP may call the right password wrong while an account is locked.
	lock string
}

// bind checks a password, unless it is known to be wrong. Over the limit it returns an [*auth.LimitError], unless the
// login is remembered with this very name. A guesser could choose endless other spellings, each with its own limits.
func (p *provider) bind(ctx context.Context, e ldap.Entry, q loginRequest) error {
	a := p.cache.attemptsOf(e.ID)
	hash := p.d.sum(e.ID, q.password)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.resetIfPasswordChanged(e)
	a.wrong = slices.DeleteFunc(a.wrong, func(w failedAttempt) bool {
		age := p.d.age(w.sent)
		return age >= wrongFor || w.lock != "" && (w.lock != e.Lock || age >= wrongWindow)
	})
	if last, pause := a.pauseFor(hash, e); pause > 0 && p.d.age(last) < pause {
		return fmt.Errorf("%w at an earlier login, so it was not sent again", ldap.Wrong)
	}
	if n := len(a.wrong); n >= wrongMax {
		left := wrongWindow - p.d.age(a.wrong[n-wrongMax].sent)
		if left > 0 && (q.last == nil || q.last.password != hash) {
			first := !a.told
			a.told = true
			return &auth.LimitError{RetryAfter: left, Reason: "too many wrong passwords for " + e.Name, First: first}
		}
	}
	if ctx.Err() != nil { // the time has passed in the queue, so this says nothing about the directory
		return errCrowded()
	}
	err := p.client.Bind(ctx, e, q.password)
	switch {
	case err == nil:
		a.wrong = slices.DeleteFunc(a.wrong, func(w failedAttempt) bool { return w.password == hash })
		a.pardons = 0
	case errors.Is(err, ldap.Wrong):
		a.wrong = append(a.wrong, failedAttempt{hash, p.d.now(), e.Lock})
		a.told = false
		if e.Changed == "" && e.Version != "" && !a.restless {
			after, err := p.find(ctx, q.name)
			a.restless = err == nil && after.Version != e.Version
		}
	}
	return err
}

// resetIfPasswordChanged forgets the wrong passwords if the entry may have a new password.
func (a *failedAttempts) resetIfPasswordChanged(e ldap.Entry) {
	modified := e.Changed == "" && e.Version != a.version && !a.restless
	a.version = e.Version
	switch {
	case e.Changed != "" && e.Changed != a.changed:
		a.changed, a.wrong = e.Changed, nil
	case modified && len(a.wrong) > 0 && a.pardons < pardonsMax:
		a.wrong = nil
		a.pardons++
	}
}

// pauseFor returns when a password was last rejected, and for how long it must not be sent after that. If the entry
// does not show password changes, the pause starts short, and doubles with each rejection.
func (a *failedAttempts) pauseFor(password passwordHash, e ldap.Entry) (last timestamp, pause time.Duration) {
	first := wrongFor
	if e.Changed == "" {
		first = wrongWindow
	}
	for _, w := range a.wrong {
		if w.password == password {
			last, pause = w.sent, max(first, 2*pause)
		}
	}
	return last, pause
}

// forgetWrongPasswords forgets the wrong passwords of an entry.
func (p *provider) forgetWrongPasswords(id string) {
	a := p.cache.attemptsOf(id)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.wrong = nil
}
