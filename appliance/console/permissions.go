package console

import (
	"cmp"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
)

// actionsName returns the name of a set of actions for people. The actions of a role have the name of the role.
func actionsName(a auth.Action) string {
	for _, known := range []struct {
		actions auth.Action
		name    string
	}{
		{auth.Administer, "Everything"},
		{auth.Delegate, "Admin"},
		{auth.Push | auth.Delete, "Push and delete"},
		{auth.Push, "Push"},
		{auth.Pull | auth.Delete, "Pull and delete"},
		{auth.Pull, "Pull"},
		{auth.Delete, "Delete"},
		{auth.Scrape, "Metrics"},
	} {
		if a&known.actions == known.actions {
			return known.name
		}
	}
	return "List"
}

// A permission is an effective permission as pages show it.
type permission auth.Permission

// Allows returns the name of the actions.
func (p permission) Allows() string { return actionsName(p.Actions) }

// Where returns the repositories in words.
func (p permission) Where() string {
	if p.Within != "" {
		return onPattern(p.On) + " within " + p.Within
	}
	return onPattern(p.On)
}

// String returns the permission in words.
func (p permission) String() string { return p.Allows() + " " + p.Where() }

// permissions are all that a user or a token is allowed.
type permissions []permission

// permissionsOf returns the effective permissions of an account or a token. It has none if it cannot log in.
func (pr *pageRequest) permissionsOf(kind meta.SubjectKind, name string) (all permissions, err error) {
	who, active, err := pr.Authority.PrincipalOf(kind, name)
	if !active {
		return nil, err
	}
	for _, p := range who.Permissions() {
		all = append(all, permission(p))
	}
	return all, nil
}

// String returns the permissions in one line.
func (all permissions) String() string {
	var texts []string
	for _, p := range all {
		if p.Actions&auth.Administer != 0 {
			return p.Allows()
		}
		if !slices.Contains(texts, p.String()) {
			texts = append(texts, p.String())
		}
	}
	return cmp.Or(strings.Join(texts, ", "), "nothing")
}

// teamRole returns what the reader may do in an entire team, followed by further permissions in parts of it.
func (pr *pageRequest) teamRole(team string) string {
	if pr.manages(team) {
		return roleName(roleAdmin)
	}
	var texts []string
	entire := pr.who.Throughout(team)
	if entire != 0 {
		texts = append(texts, actionsName(entire))
	}
	for _, p := range pr.who.Permissions() {
		if p.Touches(team) && p.Actions&^(entire|auth.Scrape) != 0 {
			texts = append(texts, permission(p).String())
		}
	}
	if pr.who.Method == auth.MethodKubernetes || len(texts) == 0 { // without a role, only the cluster can show a team
		texts = append(texts, "Set in Kubernetes")
	}
	return strings.Join(slices.Compact(texts), ", ")
}
