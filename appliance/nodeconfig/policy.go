package nodeconfig

import (
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/lazy"
)

// A policy holds the fields of containers-policy.json(5) that this package needs.
type policy struct {
	Default    []requirement
	Transports map[string]map[string][]requirement

	file string
}

type requirement struct{ Type string }

// requires reports whether the policy requires signatures of a kind in a registry, a namespace or a repository. A rule
// for one image counts for its entire repository.
func (p policy) requires(kind, name string) bool {
	scopes := p.Transports["docker"]
	for scope, all := range scopes {
		if withoutReference(scope) == name && slices.Contains(all, requirement{kind}) {
			return true
		}
	}
	for _, scope := range enclosingScopes(name) {
		if all, set := scopes[scope]; set {
			return slices.Contains(all, requirement{kind})
		}
	}
	return slices.Contains(p.Default, requirement{kind})
}

// scopePath matches the valid paths of scopes. Any user can write a policy, and its scopes get into skerry.conf.
var scopePath = lazy.Regexp(`^(/[a-z0-9][a-z0-9._-]*)+$`)

// scopesIn returns the namespaces and repositories of a registry that have rules of their own.
func (p policy) scopesIn(registry string) (all []string) {
	for scope := range p.Transports["docker"] {
		if path, in := strings.CutPrefix(withoutReference(scope), registry); in && scopePath().MatchString(path) {
			all = append(all, registry+path)
		}
	}
	return all
}

// withoutReference returns a scope without its tag or digest.
func withoutReference(scope string) string {
	host, path, _ := strings.Cut(scope, "/")
	if at := strings.IndexAny(path, ":@"); at >= 0 {
		return host + "/" + path[:at]
	}
	return scope
}

// enclosingScopes returns the scopes that podman tries for a name, in order. For quay.io/team, these are quay.io/team,
// quay.io, *.io and "".
func enclosingScopes(name string) []string {
	all := []string{name}
	for strings.Contains(name, "/") {
		name = name[:strings.LastIndexByte(name, '/')]
		all = append(all, name)
	}
	domain, _, _ := strings.Cut(name, ":")
	for strings.Contains(domain, ".") {
		_, domain, _ = strings.Cut(domain, ".")
		all = append(all, "*."+domain)
	}
	return append(all, "")
}

// below reports whether name equals in or lies below it, as quay.io/team lies below quay.io.
func below(name, in string) bool { return name == in || strings.HasPrefix(name, in+"/") }
