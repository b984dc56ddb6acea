package directory

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/auth/ldap"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/record"
)

const (
	// notFound is the reason for a stopped account whose entry was deleted, or does not match the filter.
	notFound = "not found"
	// brakeMin is how many accounts must be missing at once before that can count as an error.
	brakeMin = 3
	// findingsKind is the kind in the metadata of the result of the last check, so that each node can show it.
	findingsKind record.Kind[findings] = "LDAPFindings"
)

// findings are the problems that a check has found.
type findings struct {
	UID      string   `json:"uid"`            // of the object
	Away     bool     `json:"away,omitempty"` // the leader cannot use the directory
	Problems []string `json:"problems,omitempty"`
}

// A census has the accounts of a directory, and the entries that the directory has for them.
type census struct {
	accounts []meta.Account
	entries  map[string]ldap.Entry // by ID
	brake    error                 // not nil if so many entries are missing that the answer cannot be trusted
}

// count reads the accounts, and then their entries. In this order, a change that is based on the census cannot undo a
// newer one.
func (p *provider) count(ctx context.Context) (c census, err error) {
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
			"filter in spec.url, and what spec.bindDN may read; if these people have left, run skerry user delete",
			missing, active, p.spec.Name)
	}
	return c, err
}

// checkNotFoundTrusted returns an error if the answer "not found" cannot be trusted now.
func (p *provider) checkNotFoundTrusted(ctx context.Context) error {
	const fresh = time.Second // so that many logins share one search
	p.counting.Lock()
	defer p.counting.Unlock()
	if time.Since(p.counted) > fresh {
		c, err := p.count(ctx)
		p.counted, p.brake = time.Now(), c.brake
		if err != nil {
			p.brake = err
		}
	}
	return p.brake
}

// check compares the accounts with the directory. It returns false if it must be repeated soon.
func (p *provider) check(ctx context.Context) (finished bool) {
	f := findings{UID: p.spec.UID, Away: p.away()}
	var err error
	if !f.Away {
		f.Problems, err = p.compare(ctx)
	}
	if ctx.Err() != nil {
		return true
	}
	if f.Away = f.Away || errors.Is(err, ldap.ErrAway); err != nil && !f.Away {
		f.Problems = append(f.Problems, err.Error())
	}
	stored := p.publish(ctx, f)
	return stored == nil && err == nil && !f.Away
}

// compare changes the accounts that differ from their entries. It stops accounts first, because that needs no groups.
func (p *provider) compare(ctx context.Context) (problems []string, err error) {
	c, err := p.count(ctx)
	if err != nil {
		return nil, err
	}
	var stay []meta.Account
	blind := false
	for _, a := range c.accounts {
		m, _ := auth.MemberOf(a)
		e, found := c.entries[m.ID]
		blind = blind || e.Blind
		switch {
		case e.Left != "":
			err = p.update(ctx, a, p.stopped(a, string(e.Left)))
		case !found && c.brake == nil:
			err = p.update(ctx, a, p.stopped(a, notFound))
		case found && (!e.Unsure || m.Stopped == "" || m.Stopped == notFound): // otherwise only a login restores it
			stay = append(stay, a)
		}
		if err != nil {
			return nil, err
		}
	}
	if blind {
		problems = append(problems, p.blind())
	}
	if c.brake != nil {
		return problems, c.brake
	}
	more, err := p.refresh(ctx, stay, c.entries)
	return append(problems, more...), err
}

func (p *provider) blind() string {
	return fmt.Sprintf("%s does not show who is disabled, so these people keep their tokens; let %s read "+
		"userAccountControl", p.spec.Name, p.spec.BindDN)
}

// refresh restores accounts, and stores their groups and the changes of their passwords. An account whose groups cannot
// be read stays as it is, and does not hold up the others.
func (p *provider) refresh(
	ctx context.Context, accounts []meta.Account, entries map[string]ldap.Entry,
) (problems []string, err error) {
	wanted, err := p.wanted()
	if err != nil {
		return nil, err
	}
	var unread error
	err = p.client.Do(ctx, func(s *ldap.Session) (err error) {
		if problems, unread = p.ambiguous(s, wanted); errors.Is(unread, ldap.ErrAway) {
			return unread
		}
		for _, a := range accounts {
			m, _ := auth.MemberOf(a)
			problem, err := p.refreshOne(ctx, s, a, entries[m.ID], wanted)
			unread = cmp.Or(unread, problem)
			if err != nil {
				return err
			}
		}
		return nil
	})
	if err == nil && unread != nil {
		problems = append(problems, unread.Error())
	}
	return problems, err
}

// refreshOne updates one account. problem concerns only this account, while err ends the check.
func (p *provider) refreshOne(
	ctx context.Context, s *ldap.Session, a meta.Account, e ldap.Entry, wanted []string,
) (problem, err error) {
	groups, err := groupsOf(s, e, wanted)
	switch {
	case errors.Is(err, ldap.ErrAway):
		return nil, err
	case err != nil:
		return err, nil
	case len(groups)+len(LocalGroups(a, p.spec.Name)) > groupsMax:
		problem = fmt.Errorf("%s is in more than %d groups that have roles, so the newest of these roles do not count; "+
			"grant them to fewer groups", a.Name, groupsMax)
	}
	return problem, p.update(ctx, a, p.active(a, e, groups))
}

// ambiguous returns a problem for each wanted name that several groups have.
func (p *provider) ambiguous(s *ldap.Session, wanted []string) (problems []string, err error) {
	const problemsMax = 20
	for _, group := range wanted {
		_, name, _ := strings.Cut(group, ":")
		dns, err := s.Named(name)
		if err != nil {
			return problems, err
		}
		if len(dns) > 1 && len(problems) < problemsMax {
			problems = append(problems, fmt.Sprintf("the roles of %s count for no group, because %s and %s have this name; "+
				"grant them to %s:DN, or set spec.groupsQuery", group, dns[0], dns[1], p.spec.Name))
		}
	}
	return problems, nil
}

// update is [provider.replace] for a check. If a login or an administrator has changed the account, their change stays.
func (p *provider) update(ctx context.Context, was, next meta.Account) error {
	if err := p.replace(ctx, was, next); err != nil && !errors.Is(err, meta.ErrConflict) {
		return fmt.Errorf("the account %s cannot be stored: %w", was.Name, err)
	}
	return nil
}

// publish stores the findings, if they have changed.
func (p *provider) publish(ctx context.Context, f findings) error {
	doc, err := json.Marshal(f)
	if last, _ := json.Marshal(p.findings()); err != nil || bytes.Equal(doc, last) || p.retired.Load() {
		return err
	}
	for _, problem := range f.Problems {
		p.d.cfg.Log.WarnContext(ctx, "check of a directory has a problem", "directory", p.spec.Name, "err", problem)
	}
	return findingsKind.Put(ctx, p.d.cfg.Meta, "", p.spec.Name, f)
}

// findings returns the result of the last check.
func (p *provider) findings() findings {
	f, err := findingsKind.Get(p.d.cfg.Meta.DB, "", p.spec.Name)
	if err != nil || f.UID != p.spec.UID {
		return findings{UID: p.spec.UID}
	}
	return f
}
