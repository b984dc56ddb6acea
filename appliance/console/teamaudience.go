package console

import (
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
)

// everybodysRoles returns the roles that the two built-in groups have on a team, or on a part of it.
func everybodysRoles(team string, grants []api.Grant) []api.Grant {
	return slices.DeleteFunc(slices.Clone(grants), func(g api.Grant) bool {
		namespace, _, _ := strings.Cut(g.On, "/")
		return namespace != team || everybodyIn(g) == ""
	})
}

// audienceFact says who may pull from a team or a repository, and which roles the built-in groups have there.
func audienceFact(audience auth.Audience, roles []api.Grant) fact {
	f := fact{"audience", audience}
	for _, g := range roles {
		f = append(f, g.Target())
	}
	return f
}

// changeAudience sets whether anonymous clients, all signed-in users or only members may pull from a team.
func (pr *pageRequest) changeAudience(team string) error {
	want := auth.Audience(pr.r.PostForm.Get("access"))
	if want != auth.AudienceAnonymous && want != auth.AudienceShared && want != auth.AudiencePrivate {
		return errForm
	}

	now, err := pr.Authority.NamespaceAudience(team)
	if err != nil {
		return err
	}
	grants, err := pr.grants()
	if err != nil {
		return err
	}
	roles := everybodysRoles(team, grants)
	state := audienceFact(now, roles)
	change := func() error { return pr.setAudience(team, want, roles) }

	asks := want == auth.AudienceAnonymous
	answered := asks && pr.r.PostForm.Has(answeredField) // the question has its own mark
	switch {
	case !pr.manages(team): // the control API refuses the change, and records that
		return change()
	case !answered && !pr.showed(state):
		return pr.redirectOutdated(teamsRoot+team, "This page shows who may pull now.")
	case !asks:
		return change()
	}

	q := teamQuestion(team)
	q.Title, q.Button, q.State = "Let everybody pull from "+team+"?", "Let everybody pull", state.mark()
	q.Lines = []string{
		"Everybody who reaches " + pr.at.Host + " can then pull all images of the namespace, without signing in.",
		"You can change this again.",
	}
	q.Hidden = []hiddenField{{"access", string(want)}}
	return pr.confirmForm(q, change)
}

// setAudience grants the role for an audience, and revokes those of roles that contradict the audience.
func (pr *pageRequest) setAudience(team string, want auth.Audience, roles []api.Grant) error {
	group := map[auth.Audience]string{
		auth.AudienceAnonymous: auth.GroupUnauthenticated, auth.AudienceShared: auth.GroupAuthenticated,
	}[want]
	if group != "" {
		opening := api.Grant{Role: rolePull, Kind: meta.SubjectGroup, Subject: group, On: team}
		if err := pr.apiClient().Grant(pr.r.Context(), opening); err != nil {
			return pr.hideTeamError(team, err)
		}
		pr.noteSaved("The group " + group + " may pull from " + team + " now.")
	}

	lost, err := pr.revokeAll(slices.DeleteFunc(roles, func(g api.Grant) bool {
		isShared := g.On == team && isEverybody(g) // Public replaces only this role
		return g.Subject == group || want == auth.AudienceAnonymous && !isShared
	}))
	if err != nil {
		return pr.hideTeamError(team, err)
	}
	if !pr.manages(team) { // no change was needed, so the control API has refused nothing
		return pr.hideTeamError(team, api.ErrForbidden)
	}
	return pr.redirectWithAudience(team, want, lost)
}

// revokeAll revokes roles of groups, and returns a sentence for each.
func (pr *pageRequest) revokeAll(roles []api.Grant) (lost []string, err error) {
	for _, g := range roles {
		if err := pr.apiClient().Revoke(pr.r.Context(), g); err != nil {
			return nil, err
		}
		step := "The group " + g.Subject + " has lost the role " + roleName(g.Role) + " on " + g.On + "."
		pr.noteSaved(step)
		lost = append(lost, step)
	}
	return lost, nil
}

// redirectWithAudience redirects to the team's page with the new audience. It names the roles that make the audience
// differ from want.
func (pr *pageRequest) redirectWithAudience(team string, want auth.Audience, lost []string) error {
	now, err := pr.Authority.NamespaceAudience(team)
	if err != nil {
		return err
	}
	open, err := pr.Authority.Openings(team)
	if err != nil {
		return err
	}

	r := audienceResult(team, want, now)
	if now != want && now != "" {
		for _, p := range open {
			if want == auth.AudiencePrivate || p.Group == auth.GroupUnauthenticated {
				r.Lines = append(r.Lines, "The group "+p.Group+" has "+permission(p).String()+".")
			}
		}
		r.Lines = append(r.Lines, "An administrator can remove it with skerry role revoke.")
	}
	r.Lines = append(r.Lines, lost...)
	return pr.redirectWithResult(teamsRoot+team, r)
}

// audienceResult says who may pull from a team or a repository after a change.
func audienceResult(name string, want, now auth.Audience) formResult {
	switch {
	case now == "":
		title := "Members may pull from " + name + ", and so may all whom Kubernetes allows it."
		return formResult{Sign: "warn", Title: title}
	case now != want:
		return formResult{Sign: "warn", Title: "Another role still lets others pull from " + name + "."}
	case now == auth.AudienceAnonymous:
		return formResult{Sign: "ok", Title: "Everybody may pull from " + name + " now."}
	case now == auth.AudienceShared:
		return formResult{Sign: "ok", Title: "Everybody who is signed in may pull from " + name + " now."}
	}
	return formResult{Sign: "ok", Title: "Only members may pull from " + name + " now."}
}
