package access

import (
	"cmp"
	"context"
	"slices"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/meta"
)

// onlyForAdmins ends the notes about the accounts of other teams, which are counted but not named.
const onlyForAdmins = "; ask the registry's administrators for the names"

// OmittedGrants implements api.DelegateOperator. Administrators get all roles.
func (o accountOperator) OmittedGrants(_ context.Context, on meta.RepoName) (notes []string, _ error) {
	if on == "" {
		return nil, nil
	}
	if o.access.Kubernetes != nil {
		notes = append(notes, "roles in the Kubernetes cluster can also give access to "+string(on))
	}
	if o.access.HasSites() {
		notes = append(notes, "rollouts can also send the images of "+string(on)+" to sites, which have their own roles")
	}
	return notes, nil
}

// OmittedTokens implements api.DelegateOperator. Administrators get all tokens.
func (accountOperator) OmittedTokens(context.Context) ([]string, error) { return nil, nil }

// OmittedGrants implements api.DelegateOperator.
func (o userOperator) OmittedGrants(ctx context.Context, on meta.RepoName) ([]string, error) {
	tokens, all, err := o.visible()
	if err != nil {
		return nil, err
	}
	notes, err := o.all.OmittedGrants(ctx, on)
	if err != nil {
		return nil, err
	}

	administered := o.administered()
	omitted := 0
	for _, b := range all.Bindings {
		_, listed := o.listedGrant(b, tokens, all.Tokens, administered)
		if !listed && administered.reachedBy(b) && api.Grant(b).AppliesTo(on) {
			omitted++
		}
	}
	if omitted > 0 {
		notes = append(notes, human.Count(omitted, "more role gives", "more roles give")+" access to "+
			cmp.Or(string(on), "the repositories that you administer")+onlyForAdmins)
	}

	switch {
	case len(administered) == 0:
		notes = append(notes, "you administer no repository, so the roles of other users are not listed")
	case on != "" && !o.who.Delegates(string(on)):
		notes = append(notes, "you do not administer all of "+string(on)+", so other roles may not be listed")
	}
	return notes, nil
}

// OmittedTokens implements api.DelegateOperator.
func (o userOperator) OmittedTokens(context.Context) ([]string, error) {
	tokens, all, err := o.visible()
	administered := o.administered()
	omitted := map[string]bool{}
	for _, b := range all.Bindings {
		if b.Kind == meta.SubjectToken && administered.reachedBy(b) && !slices.ContainsFunc(tokens, named(b.Subject)) {
			omitted[b.Subject] = true
		}
	}
	if len(omitted) == 0 {
		return nil, err
	}
	return []string{human.Count(len(omitted), "more token has", "more tokens have") +
		" a role in the repositories that you administer; run skerry role list"}, err
}

// patterns are patterns of repositories, as in roles.
type patterns []string

// administered returns the patterns for which the user may grant roles.
func (o userOperator) administered() (all patterns) {
	for _, p := range o.who.Permissions() {
		for _, on := range []string{p.On, p.Within} {
			if on != "" && o.who.Delegates(on) {
				all = append(all, on)
			}
		}
	}
	return all
}

// reachedBy reports whether a role can apply to a repository that one of the patterns matches.
func (p patterns) reachedBy(b meta.Binding) bool {
	return !b.Disables() && slices.ContainsFunc(p, func(on string) bool { return auth.MayOverlap(b.On, on) })
}

// listedGrant returns a role as the user may see it. visible has the tokens that the user sees, and all has all tokens.
func (o userOperator) listedGrant(b meta.Binding, visible, all []meta.Token, administered patterns) (api.Grant, bool) {
	ofVisibleToken := b.Kind == meta.SubjectToken && slices.ContainsFunc(visible, named(b.Subject))
	switch {
	case b.Disables():
		return api.Grant{}, false
	case ofVisibleToken, o.who.Delegates(b.On) && !o.ownedByOther(b, all):
		return api.Grant(b), true
	}

	isOwn := b.Kind == meta.SubjectUser && b.Subject == o.who.Name ||
		b.Kind == meta.SubjectGroup && slices.Contains(o.who.Groups, b.Subject)
	forEverybody := b.Kind == meta.SubjectGroup &&
		(b.Subject == auth.GroupAuthenticated || b.Subject == auth.GroupUnauthenticated)
	b.Actor = ""
	return api.Grant(b), isOwn || forEverybody && administered.reachedBy(b)
}
