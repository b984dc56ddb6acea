package directory

import (
	"context"
	"errors"
	"fmt"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/auth/ldap"
	"skerry.dev/skerry/meta"
)

// brakeMin is how many accounts must be missing at once before that can count as an error.
const brakeMin = 3

// An accountSnapshot has the accounts of a directory, and the entries that the directory has for them.
type accountSnapshot struct {
	accounts []meta.Account
	entries  map[string]ldap.Entry // by ID
	brake    error                 // not nil if so many entries are missing that the answer cannot be trusted
}

// readSnapshot reads the accounts, and then their entries. In this order, a change that is based on the snapshot cannot
// undo a newer one.
func (p *provider) readSnapshot(ctx context.Context) (c accountSnapshot, err error) {
	all, err := p.d.cfg.Meta.Accounts()
	var ids []string
	for _, a := range all {
		if m, _ := auth.MemberOf(a); m.Directory == p.spec.Name {
			c.accounts = append(c.accounts, a)
			ids = append(ids, m.ID)
		}
	}
	if err == nil {
		err = p.client.Do(ctx, func(s *ldap.Session) (err error) {
			c.entries, err = s.FindAll(ids)
			return err
		})
	}
	// Stopped accounts do not count. Otherwise those of people who have left over the years would pull the brake.
	active, missing := 0, 0
	for _, a := range c.accounts {
		if m, _ := auth.MemberOf(a); m.Stopped == "" {
			active++
			if _, found := c.entries[m.ID]; !found {
				missing++
			}
		}
	}
	if missing >= brakeMin && 2*missing > active {
		c.brake = fmt.Errorf("%d of %d accounts are not found in %s, so none of them was stopped; check the base and the "+
			"filter in spec.url, and what spec.bindDN may read; if these people have left, run "+
			"skerry user confirm-left %[3]s", missing, active, p.spec.Name)
	}
	return c, err
}

// checkNotFoundTrusted returns an error if the answer "not found" cannot be trusted now.
func (p *provider) checkNotFoundTrusted(ctx context.Context) error {
	const fresh = time.Second // so that many logins share one search
	p.counting.Lock()
	defer p.counting.Unlock()
	if time.Since(p.counted) > fresh {
		c, err := p.readSnapshot(ctx)
		p.counted, p.brake = time.Now(), c.brake
		if err != nil {
			p.brake = err
		}
	}
	return p.brake
}

// handleMissingUser handles a user with an account whom the directory does not find. It returns [auth.ErrUnavailable]
// if that answer cannot be trusted.
func (p *provider) handleMissingUser(ctx context.Context, q loginRequest) error {
	name := q.name
	if q.last != nil {
		name = q.last.account
	}
	account, err := p.d.cfg.Meta.Account(name)
	if err != nil && !errors.Is(err, meta.ErrNotFound) {
		return err
	}
	switch m, _ := auth.MemberOf(account); {
	case m.Missing: // the status already reports it, and the directory works for the others
		return unavailable("many users are not found in " + p.spec.Name + "; ask an administrator of the registry")
	case m.Stopped == "":
		if err := p.checkNotFoundTrusted(ctx); err != nil {
			return p.recordFailure(ctx, err)
		}
	}
	if q.last != nil {
		p.cache.remove(func(l *cachedLogin) bool { return l.account == name })
	}
	return nil
}

// markedMissing returns an account that only the brake keeps from being stopped.
func markedMissing(a meta.Account) meta.Account {
	m, _ := auth.MemberOf(a)
	m.Missing = true
	a.Secret = m.Secret()
	return a
}

// CheckPresent returns [api.ErrForbidden] if name is an account that its directory no longer finds. Such a user must
// not get new tokens.
func (d *Directories) CheckPresent(name string) error {
	account, err := d.cfg.Meta.Account(name)
	if errors.Is(err, meta.ErrNotFound) {
		return nil
	}
	if m, _ := auth.MemberOf(account); m.Missing {
		return fmt.Errorf("%w: %s is not found in %s, and cannot get new tokens; ask an administrator of the registry",
			api.ErrForbidden, name, m.Directory)
	}
	return err
}

// ConfirmLeft stops the accounts that the last check has marked as missing, and returns their names.
func (d *Directories) ConfirmLeft(ctx context.Context, directory string) ([]string, error) {
	p := d.current().byName(directory)
	if p == nil {
		return nil, errNoDirectory(directory)
	}
	accounts, err := d.cfg.Meta.Accounts()
	if err != nil {
		return nil, err
	}
	names := []string{}
	for _, a := range accounts {
		if m, _ := auth.MemberOf(a); m.Directory != directory || !m.Missing {
			continue
		}
		if err := p.replace(ctx, a, p.stoppedAccount(a, notFound)); err != nil && !p.isStopped(a.Name) {
			return nil, fmt.Errorf("suspend %s: %w; run the command again", a.Name, err)
		}
		names = append(names, a.Name)
	}
	return names, nil
}

// isStopped reports whether an account is stopped now. A check can stop it at any time.
func (p *provider) isStopped(name string) bool {
	a, err := p.d.cfg.Meta.Account(name)
	m, _ := auth.MemberOf(a)
	return err == nil && m.Stopped != ""
}

// anyMissing reports whether the brake protects an account.
func (p *provider) anyMissing() (bool, error) {
	accounts, err := p.d.cfg.Meta.Accounts()
	for _, a := range accounts {
		if m, _ := auth.MemberOf(a); m.Directory == p.spec.Name && m.Missing {
			return true, nil
		}
	}
	return false, err
}

// brakeReleased reports whether the accounts that the last check has protected are all stopped, deleted or found again.
// Its findings are then outdated.
func (p *provider) brakeReleased() bool {
	if !p.braking.Load() {
		return false
	}
	missing, err := p.anyMissing()
	return err == nil && !missing && p.braking.Swap(false)
}
