package access

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
)

// EditUser implements api.AccessOperator.
func (o accounts) EditUser(ctx context.Context, name string, q api.UserEdit, actor string) (api.UserEdited, error) {
	o.access.editing.Lock()
	defer o.access.editing.Unlock()
	was, err := o.account(name)
	if err != nil {
		return api.UserEdited{}, err
	}
	if err := o.checkEdit(was, q); err != nil {
		return api.UserEdited{}, err
	}
	next := edited(was, q)
	result := api.UserEdited{Changed: next.Admin != was.Admin || !slices.Equal(next.Groups, was.Groups)}
	if result.Changed {
		if err := o.storeEdit(ctx, next, actor); err != nil {
			return api.UserEdited{}, err
		}
	}
	if auth.Disabled(next) || q.Admin != nil && !*q.Admin {
		result.Warnings, err = o.remainingAccess(next)
	}
	return result, err
}

// account returns an account, or an error that names it.
func (o accounts) account(name string) (meta.Account, error) {
	a, err := o.access.Meta.Account(name)
	if errors.Is(err, meta.ErrNotFound) {
		err = fmt.Errorf("%w: there is no user %.255q; run skerry user list to see what exists", err, name)
	}
	return a, err
}

// checkEdit returns an error if the groups of an account cannot be changed as q asks.
func (o accounts) checkEdit(a meta.Account, q api.UserEdit) error {
	for _, g := range q.AddGroups {
		if err := auth.CheckGroup(g); err != nil {
			return invalid(err)
		}
		if slices.Contains(q.RemoveGroups, g) {
			return invalid(fmt.Errorf("group %q: either add it or remove it", g))
		}
	}
	m, member := auth.MemberOf(a)
	for _, g := range q.RemoveGroups {
		if !slices.Contains(groupsOf(a), g) { // a typing error must not look like revoked access
			return invalid(fmt.Errorf("%s is not in the group %q, so nothing was changed", a.Name, g))
		}
		if _, is := auth.DirectoryGroup(m.Directory, g); is && member {
			return invalid(fmt.Errorf("group %q comes from the directory %s; remove the user from it there", g, m.Directory))
		}
	}
	return o.checkLocalGroups(q.AddGroups)
}

// edited returns an account with the changes of q.
func edited(a meta.Account, q api.UserEdit) meta.Account {
	add, remove := slices.Clone(q.AddGroups), slices.Clone(q.RemoveGroups)
	switch {
	case q.Disabled == nil:
	case *q.Disabled:
		add = append(add, auth.GroupDisabled)
	default:
		remove = append(remove, auth.GroupDisabled)
	}
	a.Groups = slices.DeleteFunc(slices.Clone(a.Groups), func(g string) bool { return slices.Contains(remove, g) })
	for _, g := range add {
		if !slices.Contains(a.Groups, g) {
			a.Groups = append(a.Groups, g)
		}
	}
	if q.Admin != nil {
		a.Admin = *q.Admin
	}
	return a
}

// storeEdit stores an edited account, unless its secret has changed meanwhile.
func (o accounts) storeEdit(ctx context.Context, a meta.Account, actor string) error {
	if !isActiveAdmin(a) {
		if err := o.checkOtherAdmin(a.Name); err != nil {
			return err
		}
	}
	if auth.Disabled(a) {
		if err := o.access.Meta.Require(ctx, meta.DisabledUsers); err != nil { // older nodes would let the user in
			return fmt.Errorf("disable %s: %w", a.Name, err)
		}
	}
	was := a.Secret
	if m, is := auth.MemberOf(a); is {
		m.Edits++
		a.Secret = m.Secret()
	}
	err := o.access.Meta.ReplaceAccount(ctx, a, was, actor)
	switch {
	case errors.Is(err, meta.ErrConflict):
		return fmt.Errorf("%w: the user %s was changed at the same time; try again", api.ErrConflict, a.Name)
	case errors.Is(err, meta.ErrName):
		return invalid(fmt.Errorf("%s is in too many groups for this change; remove some first", a.Name))
	}
	return err
}

// checkOtherAdmin returns an error if name is the only administrator who is not disabled.
func (o accounts) checkOtherAdmin(name string) error {
	all, err := o.access.Meta.Accounts()
	admins := slices.DeleteFunc(all, func(a meta.Account) bool { return !isActiveAdmin(a) })
	if len(admins) == 1 && admins[0].Name == name {
		return lastAdmin(name)
	}
	return err
}

func isActiveAdmin(a meta.Account) bool { return a.Admin && !auth.Disabled(a) }

func lastAdmin(name string) error {
	return fmt.Errorf("%w: %s is the last administrator; create another one first", api.ErrConflict, name)
}

// remainingAccess describes the access that a user keeps who was disabled, or has lost the administrator flag.
func (o accounts) remainingAccess(a meta.Account) (warnings []string, err error) {
	who, active, err := o.access.Authority.PrincipalOf(meta.SubjectUser, a.Name)
	if err != nil {
		return nil, err
	}
	if active && who.Throughout("*")&auth.Administer != 0 {
		warnings = append(warnings, a.Name+" still administers the registry, with the role cluster-admin on *.")
	}
	tokens, err := o.access.Meta.Tokens()
	var names []string
	for _, t := range tokens {
		if t.Actor == a.Name && auth.OwnerOf(t) == "" {
			names = append(names, t.Name)
		}
	}
	if len(names) > 0 {
		warnings = append(warnings, a.Name+" created tokens that keep their permissions: "+strings.Join(names, ", ")+".")
	}
	return warnings, err
}

// groupsOf returns the groups of an account as people see them.
func groupsOf(a meta.Account) []string {
	return slices.DeleteFunc(slices.Clone(a.Groups), func(g string) bool { return g == auth.GroupDisabled })
}
