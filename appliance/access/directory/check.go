package directory

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/auth/ldap"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/record"
)

const (
	// notFound is the reason for a stopped account whose entry was deleted, or does not match the filter.
	notFound = "not found"
	// findingsKind is the kind in the metadata of the result of the last check, so that each node can show it.
	findingsKind record.Kind[checkResult] = "LDAPFindings"
)

// checkResult are the problems that a check has found.
type checkResult struct {
	UID      string   `json:"uid"`            // of the object
	Away     bool     `json:"away,omitempty"` // the leader cannot use the directory
	Problems []string `json:"problems,omitempty"`
}

// check compares the accounts with the directory. It returns false if it must be repeated soon.
func (p *provider) check(ctx context.Context) (finished bool) {
	f := checkResult{UID: p.spec.UID, Away: p.isUnreachable()}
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
	c, err := p.readSnapshot(ctx)
	if err != nil {
		return nil, err
	}
	var stay []meta.Account
	var hidden []string
	for _, a := range c.accounts {
		m, _ := auth.MemberOf(a)
		e, found := c.entries[m.ID]
		hidden = append(hidden, e.Hidden...)
		switch {
		case e.Left != "":
			err = p.update(ctx, a, p.stoppedAccount(a, string(e.Left)))
		case !found && c.brake == nil:
			err = p.update(ctx, a, p.stoppedAccount(a, notFound))
		case !found && m.Stopped == "":
			err = p.update(ctx, a, markedMissing(a))
		case found && (!e.Unsure() || m.Stopped == "" || m.Stopped == notFound): // otherwise only a login restores it
			stay = append(stay, a)
		}
		if err != nil {
			return nil, err
		}
	}
	p.braking.Store(c.brake != nil)
	problems = p.hiddenWarnings(hidden)
	if c.brake != nil {
		problems = append(problems, c.brake.Error())
	}
	more, err := p.refresh(ctx, stay, c.entries)
	return append(problems, more...), err
}

// hiddenWarnings describes the consequences of attributes that the registry cannot read.
func (p *provider) hiddenWarnings(hidden []string) (warnings []string) {
	const catalog = ", and add it to the global catalog if spec.url has the port 3268 or 3269"
	for _, gap := range []struct{ attribute, effect, more string }{
		{ldap.DisabledAttribute, "who is disabled, so these people keep their tokens", ""},
		{ldap.ExpiresAttribute, "when accounts expire, so expired users keep their tokens", catalog},
		{ldap.ChangedAttribute, "when passwords change, so a new password revokes no session", catalog},
	} {
		if slices.Contains(hidden, gap.attribute) {
			warnings = append(warnings, fmt.Sprintf("%s does not show %s; let %s read %s%s", p.spec.Name, gap.effect,
				cmp.Or(p.spec.BindDN, "the registry"), gap.attribute, gap.more))
		}
	}
	return warnings
}

// refresh restores accounts, and stores their groups and the changes of their passwords. An account whose groups cannot
// be read keeps its groups, and does not hold up the others.
func (p *provider) refresh(
	ctx context.Context, accounts []meta.Account, entries map[string]ldap.Entry,
) (problems []string, err error) {
	wanted, err := p.groupsWithRoles()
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
		m, _ := auth.MemberOf(a)
		m.Changed = cmp.Or(e.Changed, m.Changed)
		m.Missing = false
		next := a
		next.Secret = m.Secret()
		return err, p.update(ctx, a, next)
	case len(groups)+len(LocalGroups(a, p.spec.Name)) > groupsMax:
		problem = fmt.Errorf("%s is in more than %d groups that have roles, so the newest of these roles do not count; "+
			"grant them to fewer groups", a.Name, groupsMax)
	}
	return problem, p.update(ctx, a, p.activeAccount(a, e, groups))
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
func (p *provider) publish(ctx context.Context, f checkResult) error {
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
func (p *provider) findings() checkResult {
	f, err := findingsKind.Get(p.d.cfg.Meta.DB, "", p.spec.Name)
	if err != nil || f.UID != p.spec.UID {
		return checkResult{UID: p.spec.UID}
	}
	return f
}
