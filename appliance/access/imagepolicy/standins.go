package imagepolicy

import (
	"fmt"
	"strings"

	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/names"
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/kube/resource"
)

// passedScopesMax limits the scopes that one note names.
const passedScopesMax = 5

// PlainNameProblems returns a note for each upstream whose plain names pass by a scope of its registry. The policy
// judges a plain name under its local name, because it can stand in for several registries (ADR 261).
func (p *Policy) PlainNameProblems(facts names.Facts) (all []problem.Problem) {
	var plain []resource.Upstream
	for _, u := range facts.Upstreams() {
		if u.PlainNames != nil && *u.PlainNames {
			plain = append(plain, u)
		}
	}
	if len(plain) == 0 {
		return nil
	}

	rules, _ := p.read() // Status reports the error
	if rules == nil {
		return nil
	}

	for _, u := range plain {
		var passed []string
		for _, scope := range rules.RestrictingScopes() {
			if isScopeOf(u, scope) {
				passed = append(passed, scope)
			}
		}
		if len(passed) > 0 {
			text := fmt.Sprintf("Images under plain names stand in for those of %s, but need not meet the scope %s.",
				u.Registry, human.List(passed, passedScopesMax))
			all = append(all, problem.PlainNamesPassPolicy.New(text).About("upstream/"+u.Name))
		}
	}
	return all
}

// isScopeOf reports whether a scope covers images of an upstream's registry, or their local copies.
func isScopeOf(u resource.Upstream, scope string) bool {
	if domain, wild := strings.CutPrefix(scope, "*"); wild {
		name, _ := naming.Split(u.Registry)
		return strings.HasSuffix(name, domain)
	}

	host, path, _ := strings.Cut(scope, "/")
	place, _, _ := strings.Cut(path, "/")
	return naming.SameHost(host, u.Registry) || host == localHost && place == u.Name
}
