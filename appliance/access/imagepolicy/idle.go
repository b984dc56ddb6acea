package imagepolicy

import (
	"fmt"
	"path"
	"strings"

	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

const (
	// searchMax limits the repositories that are compared with the scopes, and searchPage those of one read.
	searchMax, searchPage = 100_000, 1000
	// idleScopesMax limits the warnings about scopes.
	idleScopesMax = 20
)

// Warnings returns warnings if a ConfigMap has a policy or a scope that enforces nothing (ADR 243). It reads the
// names of the repositories, so only a new or changed object should get them.
func (p *Policy) Warnings(d resource.Document) (warnings []string) {
	if d.Kind.Name != resource.ConfigMapKind {
		return nil
	}
	data, _ := dataOf(d) // Check reports the errors
	if data[policyKey] == nil {
		return nil
	}
	if !isPolicy(d) {
		return []string{fmt.Sprintf("%s has no effect here, because the image policy is the ConfigMap %s",
			policyKey, resource.ImagePolicy)}
	}

	rules, _ := parse(data)
	if rules.AcceptsAll() {
		return []string{"the policy accepts every image, because neither its default nor a scope in transports.docker " +
			"has sigstoreSigned or reject"}
	}

	known := p.knownScopes()
	for _, scope := range rules.RestrictingScopes() {
		if why := p.whyIdle(scope, forPushes(data), known); why != "" && len(warnings) < idleScopesMax {
			warnings = append(warnings, fmt.Sprintf("the scope %.200s %s", scope, why))
		}
	}
	return warnings
}

// whyIdle returns why a scope covers no image, or "". known is the result of knownScopes. A registry from which no
// repository comes is no reason, because an import or a bundle may name that registry at any time.
func (p *Policy) whyIdle(scope string, pushes bool, known map[string]bool) string {
	host, below, _ := strings.Cut(scope, "/")
	below = below[:strings.IndexAny(below+":", ":@")] // without a tag or a digest
	name := path.Join(host, below)

	if host == localHost {
		if upstream, cached := p.Upstream(meta.RepoName(below + "/x")); cached { // below may be the entire cache
			registry, _, _ := strings.Cut(upstream, "/")
			return "covers no image, because the policy knows a cache by its upstream; begin the scope with " + registry
		}
		if !pushes {
			return fmt.Sprintf(`covers no push, because the ConfigMap lacks %s: "true"`, pushesKey)
		}
	}

	if known[host] && !known[name] {
		return "matches no repository yet"
	}
	return ""
}

// knownScopes returns the scopes that cover a repository here, such as localhost, localhost/team and
// localhost/team/app. It only leads to warnings, so it returns nil after an error or searchMax repositories.
func (p *Policy) knownScopes() map[string]bool {
	known := map[string]bool{}
	for read, last := 0, ""; read < searchMax; read += searchPage {
		page, more, err := p.Meta.Repositories(last, searchPage)
		if err != nil {
			return nil
		}

		for _, repo := range page {
			last, known[localHost] = string(repo), true
			image := p.localImage(repo, "")
			for _, name := range []string{image.Repository, image.Origin} {
				for scope := naming.Name(name); scope != "" && scope != "."; scope = path.Dir(scope) {
					known[scope] = true
				}
			}
		}
		if !more {
			return known
		}
	}
	return nil
}
