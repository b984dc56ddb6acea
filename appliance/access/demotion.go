package access

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// warningsMax leaves room for other warnings in a response.
const warningsMax = 12

// warn adds sentences to the warnings of a request. If they are too many, the last warning says so.
func warn(ctx context.Context, sentences []string) {
	outcome.Warn(ctx, sentences[:min(len(sentences), warningsMax)]...)
	if len(sentences) > warningsMax {
		outcome.Warn(ctx, "More credentials remain. To see them, run skerry token list and skerry role list. "+
			"The registry's administrators can also run skerry cluster token list.")
	}
}

// warnOfRemains names the credentials that remain after a change, which is stored already.
func (o accountOperator) warnOfRemains(ctx context.Context, find func(credentialList) ([]string, error)) error {
	all, err := o.listCredentials(ctx)
	var sentences []string
	if err == nil {
		sentences, err = find(all)
	}
	warn(ctx, sentences)
	if err != nil {
		return fmt.Errorf("the change was made, but credentials that depend on it may remain; "+
			"run skerry token list; the registry's administrators can also run skerry cluster token list: %w", err)
	}
	return nil
}

// warnOfMadeWith names the credentials that were created with a token whose secret has ended.
func (o accountOperator) warnOfMadeWith(ctx context.Context, token string) error {
	return o.warnOfRemains(ctx, func(all credentialList) ([]string, error) { return all.madeWith(token), nil })
}

// madeWith returns sentences about the credentials that were created with a token.
func (all credentialList) madeWith(token string) []string {
	return all.createdBy(func(actor string) bool { return actor == auth.TokenActor(token) }).describe("The token " + token)
}

// demote revokes or names the credentials of the users who have lost a role.
func (o accountOperator) demote(
	ctx context.Context, all credentialList, lost meta.Binding, actor string,
) ([]string, error) {
	if lost.Kind == meta.SubjectToken {
		return all.madeWith(lost.Subject), nil
	}
	users, perhaps, err := o.roleHolders(all, lost)
	if err != nil {
		return nil, err
	}
	var sentences []string
	for _, d := range users {
		stays, err := o.administers(d.name)
		switch {
		case err != nil:
			return sentences, err
		case d.admin:
			w, err := o.withdrawFrom(ctx, all, d, actor)
			sentences = slices.Concat(sentences, w.revoked, w.remaining)
			if err != nil {
				return sentences, err
			}
		case !stays:
			sentences = append(sentences, d.remainingCredentials(all).describe(d.name)...)
		}
	}
	for _, d := range perhaps {
		sentences = append(sentences, d.remainingCredentials(all).describe(d.name+", who may be in this group,")...)
	}
	return sentences, nil
}

// roleHolders returns the users who had a role. Of a group, it returns only users who have created credentials. The
// groups of users without an account are unknown, so these are in perhaps.
func (o accountOperator) roleHolders(all credentialList, b meta.Binding) (users, perhaps []departedUser, err error) {
	if b.Kind == meta.SubjectUser {
		return []departedUser{{name: b.Subject, admin: auth.Administers(b)}}, nil, nil
	}
	for _, name := range all.creators() {
		switch a, err := o.access.Meta.Account(name); {
		case errors.Is(err, meta.ErrNotFound):
			perhaps = append(perhaps, departedUser{name: name})
		case err != nil:
			return nil, nil, err
		case slices.Contains(a.Groups, b.Subject) || auth.CheckGroup(b.Subject) != nil: // everybody is in a virtual group
			users = append(users, departedUser{name: name, admin: auth.Administers(b)})
		}
	}
	return users, perhaps, nil
}

// creators returns the users who have created credentials, directly or with a personal token.
func (all credentialList) creators() (names []string) {
	for _, c := range all {
		if _, byToken := auth.TokenOfActor(c.creator); !byToken && c.creator != "" && c.creator != auth.ActorLocal {
			names = append(names, c.creator)
		}
		if c.owner != "" {
			names = append(names, c.owner)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// demotedByDirectory is called when a directory has suspended an account, or has removed it from a group. No operator
// waits for the result, so it goes to the audit log.
func (o accountOperator) demotedByDirectory(ctx context.Context, actor string, a meta.Account) {
	if stays, _ := o.administers(a.Name); stays { // after an error, withdraw reports it
		return
	}
	w, err := o.withdraw(ctx, departedUser{name: a.Name, admin: a.Admin}, actor)
	for _, sentence := range slices.Concat(w.revoked, w.remaining) {
		o.access.Audit.recordAccount(ctx, actor, a.Name, "lost access: "+sentence)
	}
	if err != nil {
		o.access.Log.ErrorContext(ctx, "cannot revoke the credentials of a user", "name", a.Name, "err", err)
	}
}

// ObjectDeleted must be called after a user has deleted an object. The deletion of a directory suspends its users, so
// their credentials are revoked or named.
func (a *Control) ObjectDeleted(ctx context.Context, kind, name, actor string) error {
	if kind != resource.LDAPKind {
		return nil
	}
	o := accountOperator{a}
	ctx = context.WithoutCancel(ctx) // the directory is deleted, even if the client has gone
	return o.warnOfRemains(ctx, func(all credentialList) ([]string, error) {
		return o.withdrawMembers(ctx, all, name, actor)
	})
}

// withdrawMembers revokes or names the credentials of all users of a directory.
func (o accountOperator) withdrawMembers(
	ctx context.Context, all credentialList, ldap, actor string,
) ([]string, error) {
	users, err := o.access.Meta.Accounts()
	if err != nil {
		return nil, err
	}
	var sentences []string
	creators := all.creators()
	for _, a := range users {
		if m, _ := auth.MemberOf(a); m.Directory != ldap || !a.Admin && !slices.Contains(creators, a.Name) {
			continue
		}
		w, err := o.withdrawFrom(ctx, all, departedUser{name: a.Name, admin: a.Admin}, actor)
		sentences = slices.Concat(sentences, w.revoked, w.remaining)
		if err != nil {
			return sentences, err
		}
	}
	return sentences, nil
}
