package access

import (
	"context"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/meta"
)

// readOrWrite are the actions that the list of a repository is about.
const readOrWrite = auth.Pull | auth.Push | auth.Delete

// Access implements api.DelegateOperator.
func (o accountOperator) Access(ctx context.Context, on meta.RepoName) (list []api.Access, notes []string, _ error) {
	grants, err := o.Grants(ctx)
	list = []api.Access{}
	for _, g := range grants {
		if g.AppliesTo(on) {
			list = append(list, api.Access{Grant: g})
		}
	}
	if err != nil || on == "" {
		return list, nil, err
	}

	users, err := o.Users(ctx)
	if err != nil {
		return nil, nil, err
	}
	for _, u := range users {
		if u.Admin {
			list = append(list, api.Access{Role: api.RoleAdministrator, Kind: meta.SubjectUser, Subject: u.Name, On: "*"})
		}
	}

	for i := range list {
		if err := o.explain(&list[i], on, users); err != nil {
			return nil, nil, err
		}
	}
	return list, o.unlistedSources(on), nil
}

// explain adds the effect of a role on a repository or a namespace.
func (o accountOperator) explain(a *api.Access, on meta.RepoName, users []api.User) (err error) {
	limit := readOrWrite
	switch a.Kind {
	case meta.SubjectUser:
		a.State = stateUnknown
		isSubject := func(u api.User) bool { // a name is disabled in any letter case
			return u.Name == a.Subject || u.Disabled && strings.EqualFold(u.Name, a.Subject)
		}
		if i := slices.IndexFunc(users, isSubject); i >= 0 {
			a.State = stateOf(users[i])
		}
	case meta.SubjectGroup:
		a.Members = o.localMembers(a.Subject, users)
		limit = o.access.Authority.GroupLimit(a.Subject, a.On, string(on))
	case meta.SubjectToken:
		limit, err = o.explainToken(a, on)
	}

	if a.Role != api.RoleAdministrator {
		a.MayRevoke, a.MayChange = true, o.checkNewGrant(meta.Binding(a.Grant)) == nil
		limit &= auth.RoleActions(a.Role)
	}
	if a.State == "" || a.State == stateUnknown {
		a.Allows = (limit & readOrWrite).Verbs()
	}
	return err
}

// stateUnknown marks a user without an account. A directory, an issuer or a certificate can still log the name in.
const stateUnknown = "unknown"

func stateOf(u api.User) string {
	switch {
	case u.Disabled:
		return "disabled"
	case u.Stopped != "":
		return "suspended"
	}
	return ""
}

// localMembers returns the accounts in a group. It returns none for the group of a directory, because accounts exist
// only for a part of its members.
func (o accountOperator) localMembers(group string, users []api.User) (members []api.GroupMember) {
	if o.checkLocalGroups([]string{group}) != nil {
		return nil
	}
	for _, u := range users {
		if slices.Contains(u.Groups, group) {
			members = append(members, api.GroupMember{Name: u.Name, State: stateOf(u)})
		}
	}
	return members
}

// explainToken adds the owner and the state of a token. It returns the actions that a login with the token gets.
func (o accountOperator) explainToken(a *api.Access, on meta.RepoName) (actions auth.Action, _ error) {
	stored, err := o.access.Meta.AccessOf([]meta.Grantee{{Kind: a.Kind, Name: a.Subject}})
	if err != nil || len(stored.Tokens) == 0 { // it was deleted meanwhile
		return 0, err
	}
	t := stored.Tokens[0]
	a.Owner = auth.OwnerOf(t)

	who, active, err := o.access.Authority.PrincipalOf(a.Kind, a.Subject)
	if !active {
		a.State = "disabled" // with its owner
		if !t.Expires.IsZero() && !o.access.Cluster.Clock.Latest().Before(t.Expires) {
			a.State = "expired"
		}
		return 0, err
	}

	for _, p := range who.Permissions() {
		if auth.MayOverlap(p.On, string(on)) && (p.Within == "" || auth.MayOverlap(p.Within, string(on))) {
			actions |= p.Actions
		}
	}
	return actions, nil
}

// unlistedSources names each source of access whose users the registry cannot list (I15).
func (o accountOperator) unlistedSources(on meta.RepoName) (notes []string) {
	var sources []string
	for _, name := range o.access.Directories.Names() {
		sources = append(sources, "the LDAP directory "+name)
	}
	for _, name := range o.access.oidc.Names() {
		sources = append(sources, "the OIDC issuer "+name)
	}
	if o.access.Settings.ClientCA != "" {
		sources = append(sources, "client certificates")
	}

	if len(sources) > 0 {
		notes = append(notes, "users and members of groups can also come from these sources, and are not listed: "+
			strings.Join(sources, ", "))
	}
	if o.access.Kubernetes != nil {
		notes = append(notes, "roles in the Kubernetes cluster can also give access to "+string(on))
	}
	if o.access.HasSites() {
		notes = append(notes, "rollouts can also send the images of "+string(on)+" to sites, which have their own roles")
	}
	return notes
}

// Access implements api.DelegateOperator. The user gets the entire list only for a name that the user administers.
func (o userOperator) Access(ctx context.Context, on meta.RepoName) ([]api.Access, []string, error) {
	if on == "" || !o.who.Delegates(string(on)) {
		return o.partOfAccess(on)
	}
	list, notes, err := o.all.Access(ctx, on)
	if err != nil {
		return nil, nil, err
	}
	all, err := o.all.access.Meta.Access()

	list = slices.DeleteFunc(list, func(a api.Access) bool { return a.Role == auth.MetricsRole })
	for i, a := range list {
		if !o.who.Delegates(a.On) {
			a.Actor = ""
		}
		a.MayRevoke = o.checkRevoke(a.Grant, all) == nil
		getsRoles := func(t meta.Token) bool { return t.Name == a.Subject && o.rightsOn(t, all.Bindings).Grant }
		a.MayChange = a.MayChange && a.MayRevoke &&
			(a.Kind != meta.SubjectToken || slices.ContainsFunc(all.Tokens, getsRoles))
		list[i] = a
	}
	return list, notes, err
}

// partOfAccess returns the roles of [userOperator.Grants] that apply to a name, and notes on the others.
func (o userOperator) partOfAccess(on meta.RepoName) (list []api.Access, notes []string, _ error) {
	tokens, all, err := o.managed()
	administered := administeredBy(o.who)
	list, omitted := []api.Access{}, 0
	for _, b := range all.Bindings {
		switch g, listed := o.listedGrant(b, tokens, all.Tokens, administered); {
		case !api.Grant(b).AppliesTo(on):
		case listed:
			list = append(list, api.Access{Grant: g})
		case administered.reachedBy(b):
			omitted++
		}
	}

	if omitted > 0 {
		notes = append(notes, human.Count(omitted, "more role gives", "more roles give")+
			" access to the repositories that you administer; run skerry role list --on with the name of one")
	}
	switch {
	case len(administered) == 0:
		notes = append(notes, "you administer no repository, so the roles of other users are not listed")
	case on != "":
		notes = append(notes, "you do not administer all of "+string(on)+", so other roles may not be listed")
	}
	return list, notes, err
}

// OmittedTokens implements api.DelegateOperator. Administrators get all tokens.
func (accountOperator) OmittedTokens(context.Context) ([]string, error) { return nil, nil }

// OmittedTokens implements api.DelegateOperator.
func (o userOperator) OmittedTokens(context.Context) ([]string, error) {
	all, err := o.all.access.Meta.Access()
	seen := slices.DeleteFunc(all.Tokens, func(t meta.Token) bool { return !o.seesToken(t) })
	administered := administeredBy(o.who)
	omitted := map[string]bool{}
	for _, b := range all.Bindings {
		if b.Kind == meta.SubjectToken && administered.reachedBy(b) && !slices.ContainsFunc(seen, named(b.Subject)) {
			omitted[b.Subject] = true
		}
	}
	if len(omitted) == 0 {
		return nil, err
	}
	return []string{human.Count(len(omitted), "more token has", "more tokens have") +
		" a role in the repositories that you administer; run skerry role list --on with the name of one"}, err
}

// patterns are patterns of repositories, as in roles.
type patterns []string

// administeredBy returns the patterns for which a user may grant roles.
func administeredBy(who *auth.Principal) (all patterns) {
	for _, p := range who.Permissions() {
		for _, on := range []string{p.On, p.Within} {
			if on != "" && who.Delegates(on) {
				all = append(all, on)
			}
		}
	}
	return all
}

// overlap reports whether a pattern can match a repository that one of the patterns matches.
func (p patterns) overlap(pattern string) bool {
	return slices.ContainsFunc(p, func(on string) bool { return auth.MayOverlap(pattern, on) })
}

// reachedBy reports whether a role gives access to a repository that one of the patterns can match.
func (p patterns) reachedBy(b meta.Binding) bool {
	return slices.ContainsFunc(scopeOf(api.Grant(b)), p.overlap)
}

// listedGrant returns a role as the user may see it. managed has the tokens that the user may delete.
func (o userOperator) listedGrant(b meta.Binding, managed, all []meta.Token, administered patterns) (api.Grant, bool) {
	ofManagedToken := b.Kind == meta.SubjectToken && slices.ContainsFunc(managed, named(b.Subject))
	switch {
	case b.Disables():
		return api.Grant{}, false
	case ofManagedToken, o.who.Delegates(b.On) && !o.ownedByOther(b, all):
		return api.Grant(b), true
	}

	isOwn := b.Kind == meta.SubjectUser && b.Subject == o.who.Name ||
		b.Kind == meta.SubjectGroup && slices.Contains(o.who.Groups, b.Subject)
	forEverybody := b.Kind == meta.SubjectGroup &&
		(b.Subject == auth.GroupAuthenticated || b.Subject == auth.GroupUnauthenticated)
	b.Actor = ""
	return api.Grant(b), isOwn || forEverybody && administered.reachedBy(b)
}
