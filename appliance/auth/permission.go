package auth

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"skerry.dev/skerry/meta"
)

// A Permission allows actions on the repositories that match a pattern. Summaries of access are made of permissions,
// which come from the same compiled grants as the decisions of [Principal.Allow].
type Permission struct {
	Actions Action
	On      string
	// Within is a second pattern that the repositories must match, or "". It comes from the owner of a personal token.
	Within string
	Group  string // the group that has the role; "" if the user or the token has it
}

// Touches reports whether the permission can apply to a repository of a namespace.
func (p Permission) Touches(namespace string) bool {
	return Touches(p.On, namespace) && (p.Within == "" || Touches(p.Within, namespace))
}

// Touches reports whether a pattern can match a repository of a namespace. The repository need not exist.
func Touches(pattern, namespace string) bool {
	if !strings.Contains(pattern, "/") {
		return meta.MatchGlob(pattern, namespace)
	}
	for end := range len(pattern) { // a wildcard also matches slashes, so any part of the pattern can match the first one
		if meta.MatchGlob(pattern[:end+1], namespace+"/") {
			return true
		}
	}
	return false
}

// Covers reports whether the pattern outer is known to match all repositories that inner matches.
func Covers(outer, inner string) bool {
	g := newGrants(subject{})
	g.add(outer, Pull)
	return g.onPattern(inner) != 0
}

// MayOverlap reports whether two patterns may match the same repository. It can be wrong only if both have wildcards.
func MayOverlap(a, b string) bool { return !excludes(a, b) && !excludes(b, a) }

// excludes reports whether the pattern a is known to match no repository that b matches.
func excludes(a, b string) bool {
	namespace, _, whole := strings.Cut(a, "/")
	if whole && !strings.ContainsAny(a, "*?") {
		return !Covers(b, a)
	}
	return !strings.ContainsAny(namespace, "*?") && !Touches(b, namespace)
}

// PrincipalOf returns the principal that an account or a token gets at a login. ok is false if it cannot log in.
func (a *Authority) PrincipalOf(kind meta.SubjectKind, name string) (who *Principal, ok bool, err error) {
	p, err := a.currentPolicy()
	if err != nil {
		return nil, false, err
	}
	if account, is := p.accounts.get(name); is && kind == meta.SubjectUser {
		who = p.account(account, nil, MethodPassword)
	}
	if t, is := p.tokens[name]; is && kind == meta.SubjectToken && (t.Expires.IsZero() || a.cfg.Now().Before(t.Expires)) {
		who = p.robot(t, MethodToken)
	}
	return who, who != nil, nil
}

// Scoped reports whether the principal has a bearer token that is limited to some repositories.
func (p *Principal) Scoped() bool { return p.scope != nil }

// Permissions returns all that the roles of this registry allow the principal, sorted by pattern. It knows neither the
// scope of a bearer token, nor what a Kubernetes cluster allows in addition.
func (p *Principal) Permissions() (all []Permission) {
	for _, g := range p.grants {
		all = append(all, g.permissions()...)
	}
	if p.owner != nil {
		all = p.owner.limit(all)
	}
	for i := range all {
		all[i].Actions = p.usable(all[i].Actions, all[i].On)
	}
	slices.SortFunc(all, func(a, b Permission) int {
		return cmp.Or(cmp.Compare(a.On, b.On), cmp.Compare(a.Within, b.Within), cmp.Compare(a.Group, b.Group),
			cmp.Compare(a.Actions, b.Actions))
	})
	return slices.Compact(all)
}

// Listable returns ranges that have all repositories for which [Principal.Allow] can allow [Catalog]. They may have
// others, so the caller must still ask about each name.
func (p *Principal) Listable() (all []meta.NameRange) {
	if p.may != nil { // a Kubernetes cluster answers only for single names
		return []meta.NameRange{meta.GlobRange("*")}
	}
	for _, permission := range p.Permissions() {
		if permission.Actions == Scrape {
			continue
		}
		all = append(all, meta.GlobRange(permission.On))
		if !strings.Contains(permission.On, "/") {
			all = append(all, meta.GlobRange(permission.On+"/*"))
		}
	}
	return all
}

// Throughout returns the actions that the principal may perform on all repositories that a pattern matches.
func (p *Principal) Throughout(pattern string) Action { return p.usable(p.over(pattern), pattern) }

// usable returns actions without those that a role includes, but that have no effect for the principal on a pattern.
func (p *Principal) usable(actions Action, on string) Action {
	if p.granted("")&Administer != 0 {
		return actions
	}
	if on != "*" {
		actions &^= Scrape
	}
	if !p.IsUser() {
		actions &^= Delegate
	}
	return actions &^ Administer
}

// limit returns the parts of a personal token's permissions that its owner p has, too.
func (p *Principal) limit(ofToken []Permission) (all []Permission) {
	owned := p.Permissions()
	for _, t := range ofToken {
		throughout := t.Actions & p.over(t.On)
		if throughout != 0 {
			all = append(all, Permission{Actions: throughout, On: t.On, Group: t.Group})
		}
		for _, o := range owned {
			switch both := t.Actions & o.Actions; {
			case both&^throughout == 0, !MayOverlap(t.On, o.On):
			case Covers(t.On, o.On):
				all = append(all, Permission{Actions: both, On: o.On, Group: t.Group})
			default:
				all = append(all, Permission{Actions: both, On: t.On, Within: o.On, Group: t.Group})
			}
		}
	}
	return all
}

// permissions returns one permission for each pattern of g, in no order.
func (g *grants) permissions() (all []Permission) {
	patterns := map[string]Action{"*": g.all}
	maps.Copy(patterns, g.namespaces)
	maps.Copy(patterns, g.repositories)
	for _, glob := range g.globs {
		patterns[glob.pattern] |= glob.actions
	}
	for on, actions := range patterns {
		if actions != 0 {
			all = append(all, Permission{Actions: actions, On: on, Group: g.group})
		}
	}
	return all
}

// Verbs returns the names of the actions. The name administer includes the metrics.
func (a Action) Verbs() (all []string) {
	if a&Administer != 0 {
		a &^= Scrape
	}
	for _, verb := range []struct {
		action Action
		name   string
	}{
		{Catalog, "list"},
		{Pull, "pull"},
		{Push, "push"},
		{Delete, "delete"},
		{Delegate, "grant"},
		{Scrape, "metrics"},
		{Administer, "administer"},
	} {
		if a&verb.action != 0 {
			all = append(all, verb.name)
		}
	}
	return all
}
