package ldap

import (
	"context"
	"errors"
	"sync/atomic"
	"time"
)

const (
	// wrongPause is how long a wrong bind password is not sent again. Active Directory usually forgets wrong passwords
	// after 30 minutes without one, and each node sends its own.
	wrongPause = time.Hour
	// lockedPause is short, because the password of a locked account may be right.
	lockedPause = time.Minute
)

// A lockoutGuard keeps the registry from locking its own account. It is safe for concurrent use.
type lockoutGuard struct {
	binding  map[string]chan struct{} // by server; has a value during a bind whose result the others wait for
	accepted atomic.Uint64            // counts the successful binds
	rejected atomic.Pointer[rejection]
}

// A rejection is repeated without a bind until its pause ends.
type rejection struct {
	err   error
	until time.Time
}

func newLockoutGuard(servers []string) *lockoutGuard {
	g := &lockoutGuard{binding: map[string]chan struct{}{}}
	for _, server := range servers {
		g.binding[server] = make(chan struct{}, 1)
	}
	return g
}

// bind logs a session in with the registry's account, unless its password was rejected recently. Concurrent calls wait
// for the first, so that a burst of logins sends an outdated password once.
func (g *lockoutGuard) bind(ctx context.Context, s *Session) error {
	before, binding := g.accepted.Load(), g.binding[s.server]
	select {
	case binding <- struct{}{}:
	case <-ctx.Done():
		return s.cfg.silent(ctx.Err())
	}
	if g.accepted.Load() == before {
		defer func() { <-binding }()
	} else {
		<-binding
	}
	if last := g.rejected.Load(); last != nil && time.Now().Before(last.until) {
		return last.err
	}
	err := s.cfg.bind(s.conn, s.cfg.BindDN, s.cfg.BindPassword)
	switch {
	case err == nil:
		g.accepted.Add(1)
	case errors.Is(err, Wrong):
		g.rejected.Store(&rejection{err, time.Now().Add(wrongPause)})
	case errors.Is(err, Locked):
		g.rejected.Store(&rejection{err, time.Now().Add(lockedPause)})
	}
	return err
}
