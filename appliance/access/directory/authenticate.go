package directory

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/auth/ldap"
	"skerry.dev/skerry/meta"
)

// A wrongPasswordError is the refusal of a password that the directory has called wrong.
type wrongPasswordError struct{ error }

func (w wrongPasswordError) Unwrap() error { return w.error }

// ask finds the directory that has the user, and lets it decide. A password goes to one directory at most.
func (d *Directories) ask(ctx context.Context, q loginRequest) (*provider, *cachedLogin, error) {
	candidates, err := selectByDomain(ctx, q.set.all, q.name)
	if err != nil {
		return nil, nil, err
	}
	owner := q.at
	if account, err := d.cfg.Meta.Account(q.name); err == nil && owner == nil {
		m, _ := auth.MemberOf(account)
		owner = q.set.byName(m.Directory)
	}
	if slices.Contains(candidates, owner) {
		candidates = []*provider{owner}
	}
	var reasons []string
	for _, p := range candidates {
		e, err := p.find(ctx, q.name)
		if errors.Is(err, ldap.ErrNoUser) && p == owner {
			if err := p.handleMissingUser(ctx, q); err != nil {
				return nil, nil, err
			}
		}
		var account meta.Account
		if err == nil {
			account, err = p.accountOf(ctx, e, q.set)
		}
		switch {
		case err == nil:
			l, err := p.checkPassword(ctx, q, e, account)
			return p, l, err
		case errors.Is(err, ldap.ErrNoUser), errors.As(err, new(otherDirectoryError)):
			reasons = append(reasons, err.Error())
		case errors.Is(err, ldap.ErrUnusable), errors.As(err, new(nameTakenError)):
			return nil, nil, &auth.Refusal{Reason: err.Error()}
		default: // a later directory must not answer instead, because another person could have the name there
			return nil, nil, err
		}
	}
	return nil, nil, &auth.Refusal{Reason: strings.Join(reasons, "; ")}
}

// find returns the entry of a name, [ldap.ErrNoUser], [ldap.ErrUnusable] or [auth.ErrUnavailable].
func (p *provider) find(ctx context.Context, name string) (e ldap.Entry, err error) {
	if p.isUnreachable() || ctx.Err() != nil {
		return e, p.unavailable()
	}
	err = p.client.Do(ctx, func(s *ldap.Session) (err error) {
		e, err = s.Find(name)
		return err
	})
	if err != nil && !errors.Is(err, ldap.ErrNoUser) && !errors.Is(err, ldap.ErrUnusable) {
		err = p.recordFailure(ctx, err)
	}
	return e, err
}

// checkPassword checks the password of an entry. account has no secret if it does not exist yet.
func (p *provider) checkPassword(
	ctx context.Context, q loginRequest, e ldap.Entry, account meta.Account,
) (*cachedLogin, error) {
	if e.Left != "" { // whatever the password is
		p.disableAccount(ctx, account, e.Left)
	}
	hash := p.d.sum(e.ID, q.password)
	err := p.bind(ctx, e, q)
	var denial ldap.Denial
	switch {
	case errors.As(err, &denial):
		p.cache.remove(func(l *cachedLogin) bool { return l.password == hash })
	case errors.As(err, new(*auth.LimitError)), errors.Is(err, auth.ErrUnavailable):
		return nil, err
	case err != nil && e.Left == "":
		return nil, p.recordFailure(ctx, err)
	case err != nil:
		denial = ldap.Wrong
	}
	switch {
	case e.Left != "" && denial == ldap.Rejected: // for any password, so the client must not learn the reason
		denial = ldap.Wrong
	case e.Left == "" && (denial == ldap.Disabled || denial == ldap.Expired):
		p.disableAccount(ctx, account, denial)
	case e.Left != "" && denial != ldap.Wrong: // OpenLDAP accepts the password of an account after shadowExpire
		denial = e.Left
	}
	if denial != "" {
		return nil, p.refusalError(denial, err, e)
	}
	if account, err = p.admit(ctx, e, account); err != nil {
		return nil, err
	}
	m, _ := auth.MemberOf(account)
	l := &cachedLogin{account: account.Name, binding: m.Binding(), password: hash, accepted: p.d.now()}
	p.cache.put(q.key, l, e.Changed == "") // without that time, only a new password shows that the old one ended
	return l, nil
}

// refusalError returns the error for a login that the directory has refused. response is the result of the bind.
func (p *provider) refusalError(denial ldap.Denial, response error, e ldap.Entry) error {
	reason := string(denial)
	if errors.Is(response, denial) || errors.Is(response, ldap.Rejected) { // it may have details
		reason = response.Error()
	}
	r := &auth.Refusal{Reason: fmt.Sprintf("%s refuses %s: %s", p.spec.Name, e.DN, reason)}
	if denial == ldap.Wrong {
		return wrongPasswordError{r}
	}
	r.Sentence = denialMessage(denial, p.spec.Name)
	return r
}

// denialMessage tells a user why a directory refuses the login, and what to do.
func denialMessage(denial ldap.Denial, directory string) string {
	const (
		change = "; change it there, then log in again"
		ask    = "; ask the administrators of the directory"
	)
	switch denial {
	case ldap.PasswordExpired:
		return "your password in " + directory + " has expired" + change
	case ldap.MustChange:
		return "your password in " + directory + " must be changed" + change
	case ldap.Locked:
		return "your account in " + directory + " is locked; wait, or ask the administrators of the directory"
	case ldap.Expired:
		return "your account in " + directory + " has expired" + ask
	case ldap.Wrong:
		return directory + " rejects the password; try it in another corporate application"
	case ldap.Rejected:
		return directory + " rejects your login" + ask
	case ldap.Disabled, ldap.NotAllowed:
	}
	return "your account in " + directory + " is " + string(denial) + ask
}
