package access

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/meta"
)

// editExternal disables or enables a name without an account, such as a user of an OIDC issuer. The caller must hold
// the lock of the accounts.
func (o accountOperator) editExternal(
	ctx context.Context, name string, marked bool, q api.UserEdit, actor string,
) (bool, error) {
	if err := o.checkExternal(ctx, name, marked || q.External, q); err != nil {
		return false, err
	}
	switch {
	case *q.Disabled == marked:
		return false, nil
	case marked:
		return true, o.unmark(ctx, name, actor)
	}
	return true, o.access.Meta.DisableName(ctx, auth.FoldName(name), actor)
}

// checkExternal returns an error unless q only disables or enables a name that is meant as that of an external user.
func (o accountOperator) checkExternal(ctx context.Context, name string, meant bool, q api.UserEdit) error {
	other, err := o.access.Authority.OtherSpelling(name)
	if err != nil {
		return err
	}
	if other != "" {
		return fmt.Errorf("%w: there is no user %.255q; did you mean %s?", meta.ErrNotFound, name, other)
	}
	if err := auth.CheckLoginName(name); err != nil {
		return invalid(err)
	}
	if !meant { // a typing error must not look like revoked access
		if meant, err = o.knowsExternal(ctx, name); err != nil {
			return err
		}
	}
	switch {
	case !meant && q.Disabled != nil && *q.Disabled:
		return fmt.Errorf("%w; for a user of an OIDC issuer, a client certificate, a directory or Kubernetes, "+
			"add --external", errNoUser(name))
	case !meant:
		return errNoUser(name)
	case q.Disabled == nil || q.Admin != nil || len(q.AddGroups)+len(q.RemoveGroups) > 0:
		return invalid(fmt.Errorf("%s has no account here, so it can only be disabled or enabled; "+
			"change its permissions with skerry role", name))
	}
	return nil
}

// knowsExternal reports whether a name is that of an issuer's user, has a role, or has created credentials.
func (o accountOperator) knowsExternal(ctx context.Context, name string) (bool, error) {
	if o.access.oidc.Claims(name) {
		return true, nil
	}
	stored, err := o.access.Meta.AccessOf([]meta.Grantee{{Kind: meta.SubjectUser, Name: name}})
	if err != nil || len(stored.Bindings) > 0 {
		return err == nil, err
	}
	all, err := o.listCredentials(ctx)
	return len(all.createdBy(departedUser{name: name}.isCreator)) > 0, err
}

// unmark enables a name that was disabled while it had no account.
func (o accountOperator) unmark(ctx context.Context, name, actor string) error {
	err := o.access.Meta.Revoke(ctx, meta.DisabledName(auth.FoldName(name)), actor)
	if errors.Is(err, meta.ErrNotFound) {
		return nil
	}
	return err
}

// withDisabledNames marks the users whose names are disabled, and adds the disabled names without an account.
func withDisabledNames(users []api.User, bindings []meta.Binding) []api.User {
	for _, b := range bindings {
		if !b.Disables() {
			continue
		}
		if i := slices.IndexFunc(users, func(u api.User) bool { return auth.FoldName(u.Name) == b.Subject }); i >= 0 {
			users[i].Disabled = true
		} else {
			users = append(users, api.User{Name: b.Subject, Created: b.Created, Disabled: true, External: true})
		}
	}
	return users
}

// canLogInWithoutAccount reports whether a directory, an issuer, a client CA or Kubernetes could log in a name.
func (o accountOperator) canLogInWithoutAccount(a meta.Account) bool {
	_, isMember := auth.MemberOf(a)
	return isMember || len(o.access.Directories.Names()) > 0 || o.access.oidc.CanName(a.Name) ||
		o.access.Settings.ClientCA != "" || o.access.Kubernetes != nil
}

// keepDisabled disables the name of a deleted account, and returns a sentence about that. It must follow the deletion,
// because that removes all bindings of the name.
func (o accountOperator) keepDisabled(ctx context.Context, name, actor string) ([]string, error) {
	edit := "skerry user edit " + plain.Command(name)
	if err := o.access.Meta.DisableName(ctx, auth.FoldName(name), actor); err != nil {
		return nil, fmt.Errorf("%s was deleted, and may be able to log in again; run %s --disable --external: %w",
			name, edit, err)
	}
	return []string{"The name " + name + " stays disabled. To give it to another person, run " + edit + " --enable."}, nil
}

// otherLogins returns a warning if the name of a deleted account can still log in without the account.
func (o accountOperator) otherLogins(a meta.Account) []string {
	login := "A client certificate or an OIDC token"
	if m, isMember := auth.MemberOf(a); isMember {
		login = "If the directory " + m.Directory + " allows it, its user"
	} else if !o.access.oidc.CanName(a.Name) && o.access.Settings.ClientCA == "" {
		return nil
	}
	return []string{fmt.Sprintf("%s with the name %s can still log in. "+
		"To reject it, run skerry user edit %s --disable --external.", login, a.Name, plain.Command(a.Name))}
}
