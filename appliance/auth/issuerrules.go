package auth

import (
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"skerry.dev/skerry/meta"
)

const buildkiteHost = "agent.buildkite.com"

// ownerClaims returns the claims of a public issuer that a stranger cannot choose, the best one first. It returns nil
// for other issuers. GitHub's job_workflow_ref is not among them, because anybody can call a public workflow.
// Neither is its actor, who may have triggered a stranger's workflow with a comment. GitLab's groups are those of the
// user, and not of the project.
func ownerClaims(at *url.URL) []string {
	switch strings.ToLower(at.Hostname()) {
	case "token.actions.githubusercontent.com":
		return []string{
			"repository_owner_id", "repository_owner", "repository_id", "repository", "enterprise_id", "enterprise",
			"workflow_ref", "sub",
		}
	case "gitlab.com":
		return []string{
			"namespace_id", "namespace_path", "project_id", "project_path", "job_namespace_id", "job_namespace_path",
			"job_project_id", "job_project_path", "user_id", "user_login", "user_email",
			"preferred_username", "nickname", "email", "sub",
		}
	case buildkiteHost:
		return []string{"organization_id", "organization_slug", "pipeline_id", "cluster_id", "queue_id", "sub"}
	case "accounts.google.com":
		return []string{"hd", "email", "sub"}
	}
	return nil
}

// admitsStrangers reports whether the issuer is public, and no required claim names an owner.
func (c OIDCConfig) admitsStrangers() bool {
	at, err := url.Parse(c.Issuer)
	if err != nil || strings.Trim(at.Path, "/") != "" { // with a path, GitHub's issuer belongs to one enterprise
		return false
	}
	owners := ownerClaims(at)
	return owners != nil && !slices.ContainsFunc(owners, func(claim string) bool { return c.RequiredClaims[claim] != nil })
}

// issuedUser returns the principal of a user of the issuer o. It returns nil if o is nil, or if the name is disabled.
// A user who may be a stranger does not get the roles of [GroupAuthenticated].
func (p *policy) issuedUser(o *OIDC, name string, groups []string) *Principal {
	who := p.principal(meta.SubjectUser, name, groups, MethodOIDC)
	if who == nil || o == nil {
		return nil
	}

	who.issuer = o
	if o.cfg.admitsStrangers() {
		who.grants = slices.DeleteFunc(who.grants, func(g *grants) bool { return g.group == GroupAuthenticated })
	}
	return who
}

// A Doubt is a valid rule of a named issuer that probably rejects the intended users.
type Doubt struct {
	Issuer string // the name
	Text   string
}

// Doubts returns the doubts about the required claims of all named issuers.
func (all Issuers) Doubts() (found []Doubt) {
	for _, o := range all {
		if o.cfg.Name != "" {
			found = append(found, o.cfg.Doubts()...)
		}
	}
	return found
}

// Doubts returns the doubts about the required claims of a named issuer.
func (c OIDCConfig) Doubts() (found []Doubt) {
	for _, claim := range slices.Sorted(maps.Keys(c.RequiredClaims)) {
		for _, value := range c.RequiredClaims[claim] {
			if advice := literalAdvice(claim, value); advice != "" {
				text := fmt.Sprintf("required-claims: %s=%s is compared literally; %s", claim, value, advice)
				found = append(found, Doubt{c.Name, text})
			}
		}
	}
	return found
}

// literalAdvice returns advice if a rule seems to use a syntax that required claims do not have.
func literalAdvice(claim, value string) string {
	switch {
	case claim == "" || value == "":
	case strings.ContainsAny(claim+value, "\"`“”‘’") || strings.HasPrefix(claim, "'") || strings.HasPrefix(value, "'"):
		return "remove the quotation marks"
	case strings.ContainsAny(claim[len(claim)-1:], "!~<>^") || strings.ContainsAny(value[:1], "=~!<>"):
		return "the only operator is ="
	case strings.Contains(value, "${") || strings.Contains(value, "{{") || value[0] == '$':
		return "variables are not expanded"
	case strings.ContainsAny(claim+value, "*?") || value[0] == '^' || strings.HasSuffix(value, "$"):
		return "wildcards and regular expressions do not work, so list each value"
	case strings.ContainsAny(value[:1], "[({") || strings.Contains(value, ",") && !strings.Contains(value, "="):
		return "to accept several values, repeat the claim"
	case strings.Contains(value, "|") && claim != "sub": // Auth0 has this sign in its subjects
		return "to accept several values, repeat the claim"
	case value != strings.ToLower(value) && slices.Contains([]string{"true", "false"}, strings.ToLower(value)):
		return "write " + strings.ToLower(value)
	}
	return ""
}
