package auth

import (
	"context"
	"strings"

	"skerry.dev/skerry/meta"
)

// scopesMax limits the scopes of one token. Further scopes of a request are ignored.
const scopesMax = 100

const (
	typeRepository = "repository"
	typeRegistry   = "registry"
	nameCatalog    = "catalog"
	wildcard       = "*"
)

// actionNames returns the names of actions in the distribution token specification.
func actionNames(actions Action) (names []string) {
	for _, a := range []struct {
		action Action
		name   string
	}{{Pull, "pull"}, {Push, "push"}, {Delete, "delete"}} {
		if actions&a.action != 0 {
			names = append(names, a.name)
		}
	}
	return names
}

func parseActions(names []string) (actions Action) {
	for _, name := range names {
		switch name {
		case "pull":
			actions |= Pull
		case "push":
			actions |= Push
		case "delete":
			actions |= Delete
		case wildcard:
			actions |= Pull | Push | Delete
		}
	}
	return actions
}

// scopeOf indexes the access list of a token.
func scopeOf(access []Scope) *scope {
	s := &scope{repositories: map[string]Action{}}
	for _, a := range access {
		switch {
		case a.Type == typeRepository:
			s.repositories[a.Name] |= parseActions(a.Actions)
		case a.Type == typeRegistry && a.Name == nameCatalog:
			s.catalog = true
		}
	}
	return s
}

// parseScopes parses the scope parameters of a token request. A parameter may have several scopes, separated by spaces.
// Malformed scopes are ignored.
func parseScopes(params []string) (asked []Scope) {
	for _, param := range params {
		for s := range strings.FieldsSeq(param) {
			kind, rest, _ := strings.Cut(s, ":")
			colon := strings.LastIndexByte(rest, ':') // the last colon, because the name may have a port
			if colon < 0 || len(asked) >= scopesMax {
				continue
			}
			asked = append(asked, Scope{kind, rest[:colon], strings.Split(rest[colon+1:], ",")})
		}
	}
	return asked
}

// scopesString formats scopes in the syntax of the scope parameter.
func scopesString(scopes []Scope) string {
	all := make([]string, len(scopes))
	for i, s := range scopes {
		all[i] = s.Type + ":" + s.Name + ":" + strings.Join(s.Actions, ",")
	}
	return strings.Join(all, " ")
}

// among returns the subset of actions that p may perform on repo if it is public. So a token does not show which
// repositories are withheld. Each request checks that.
func (p *Principal) among(ctx context.Context, actions Action, repo string) Action {
	for _, a := range []Action{Pull, Push, Delete} {
		if actions&a != 0 && p.AllowIfPublic(ctx, a, repo) != nil {
			actions &^= a
		}
	}
	return actions
}

// granted returns the part of the requested scopes that the policy allows for who.
func granted(ctx context.Context, who *Principal, asked []Scope) []Scope {
	access := []Scope{} // not nil, so that JSON has []
	for _, s := range asked {
		switch s.Type {
		case typeRepository:
			if _, err := meta.ParseRepoName(s.Name); err != nil {
				continue
			}
			if allowed := who.among(ctx, parseActions(s.Actions), s.Name); allowed != 0 {
				access = append(access, Scope{s.Type, s.Name, actionNames(allowed)})
			}
		case typeRegistry:
			if s.Name == nameCatalog && who.Allow(ctx, Catalog, "") == nil {
				access = append(access, Scope{s.Type, s.Name, []string{wildcard}})
			}
		}
	}
	return access
}
