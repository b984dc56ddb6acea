package console

import (
	"net/url"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
)

// teamsForm handles the forms of a team.
func (pr *pageRequest) teamsForm(rest string) error {
	if rest == "-/new" {
		return pr.newTeam()
	}
	team, action, _ := strings.Cut(rest, "/-/")
	if repo, err := meta.ParseRepoName(team); err != nil || repo.Namespace() != team {
		return meta.ErrNotFound
	}
	switch action {
	case "add":
		return pr.addMember(team)
	case "members":
		return pr.changeMembers(team)
	case "retention/change", "retention/delete":
		return pr.teamPolicy(team, action)
	case "protect":
		return pr.protect(team, strings.TrimSpace(pr.r.PostForm.Get("repositories")))
	case "unprotect":
		return pr.unprotect()
	case "about":
		return pr.describeTeam(team)
	case "access":
		return pr.changeAudience(team)
	}
	return errMethod
}

func (pr *pageRequest) addMember(team string) error {
	form := pr.r.PostForm
	add := memberForm{Name: strings.TrimSpace(form.Get("name")), Kind: form.Get("kind"), Role: form.Get("role")}
	g := api.Grant{Role: add.Role, Kind: meta.SubjectKind(add.Kind), Subject: add.Name, On: team}
	err := pr.apiClient().Grant(pr.r.Context(), g)
	if err != nil {
		var ok bool
		if add.formError, ok = formErrorOf(err); !ok || !pr.manages(team) {
			return pr.hideTeamError(team, err)
		}
		return pr.team(team, add, nil)
	}
	r := formResult{Sign: "ok", Title: add.Name + " has the role " + roleName(add.Role) + " in " + team + " now."}
	if pr.viewer.Admin { // others must not learn which groups exist
		users, err := pr.Operator.Users(pr.r.Context())
		if remark := g.GroupRemark(users); err == nil && remark != "" {
			r.Sign, r.Lines = "warn", []string{remark}
		}
	}
	return pr.redirectWithResult(teamsRoot+team, r)
}

// describeTeam changes the title and the description of a team.
func (pr *pageRequest) describeTeam(team string) error {
	form := pr.r.PostForm
	about := descriptionForm{Team: api.Team{
		Name: team, Title: strings.TrimSpace(form.Get("title")), Description: strings.TrimSpace(form.Get("description")),
	}}
	if err := pr.apiClient().SetTeam(pr.r.Context(), about.Team); err != nil {
		var ok bool
		if about.formError, ok = formErrorOf(err); !ok || !pr.manages(team) {
			return pr.hideTeamError(team, err)
		}
		return pr.team(team, memberForm{}, &about)
	}
	return pr.redirectWithResult(teamsRoot+team, formResult{
		Sign: "ok", Title: "The description of " + team + " was changed.",
	})
}

// hideTeamError returns [meta.ErrNotFound] if the reader may not know that the team exists, and err otherwise.
func (pr *pageRequest) hideTeamError(team string, err error) error {
	all, failed := pr.ownTeams()
	if failed == nil && !slices.ContainsFunc(all, func(t teamRow) bool { return t.Name == team }) {
		return meta.ErrNotFound
	}
	return err
}

// changeMembers revokes one role, or gives the members the roles that were selected for them.
func (pr *pageRequest) changeMembers(team string) error {
	form, control, ctx := pr.r.PostForm, pr.apiClient(), pr.r.Context()
	if key := form.Get("remove"); key != "" {
		old, err := grantOf(key)
		if err == nil {
			err = control.Revoke(ctx, old)
		}
		if err != nil {
			return pr.hideTeamError(team, err)
		}
		title := old.Subject + " no longer has the role " + roleName(old.Role) + " on " + old.On + "."
		return pr.redirectWithResult(teamsRoot+team, formResult{Sign: "ok", Title: title})
	}
	keys := form["member"]
	roles := form["role"]
	changed := []string{}
	if len(keys) != len(roles) {
		return errForm
	}
	for i, key := range keys {
		old, err := grantOf(key)
		if err != nil {
			return err
		}
		now := old
		if now.Role = roles[i]; now.Role == old.Role {
			continue
		}
		if err = control.Grant(ctx, now); err == nil { // grant first, so that a failure leaves the old role
			err = control.Revoke(ctx, old)
		}
		if err != nil {
			return pr.hideTeamError(team, err)
		}
		changed = append(changed, old.Subject)
	}
	if len(changed) == 0 {
		return pr.redirectWithResult(teamsRoot+team, formResult{Sign: "warn", Title: "No role was changed."})
	}
	return pr.redirectWithResult(teamsRoot+team, formResult{
		Sign: "ok", Title: "Changed the role of " + listing(changed) + ".",
	})
}

// grantOf parses the key of a [teamMember].
func grantOf(key string) (g api.Grant, err error) {
	q, err := url.ParseQuery(key)
	if err != nil {
		return g, errForm
	}
	return api.Grant{
		Role: q.Get("role"), Kind: meta.SubjectKind(q.Get("kind")), Subject: q.Get("subject"), On: q.Get("on"),
	}, nil
}

// changeAudience sets whether anonymous clients, all signed-in users or only members may pull from a team.
func (pr *pageRequest) changeAudience(team string) error {
	want := auth.Audience(pr.r.PostForm.Get("access"))
	groups := map[auth.Audience]string{
		auth.AudienceAnonymous: auth.GroupUnauthenticated, auth.AudienceShared: auth.GroupAuthenticated,
		auth.AudiencePrivate: "",
	}
	group, known := groups[want]
	if !known {
		return errForm
	}
	if want == auth.AudienceAnonymous && pr.manages(team) && !pr.r.PostForm.Has("sure") {
		return pr.confirm("teams", confirmationPage{
			Crumbs: []breadcrumb{{"Namespaces", teamsRoot}, {team, teamsRoot + team}, {"Access", pr.r.URL.Path}},
			Title:  "Let everybody pull from " + team + "?", Button: "Let everybody pull", Back: teamsRoot + team,
			Lines: []string{
				"Everybody who reaches " + pr.at.Host + " can then pull all images of the namespace, without signing in.",
				"You can change this again.",
			},
			Hidden: []hiddenField{{"access", string(want)}, {"sure", "1"}},
		})
	}
	control, ctx := pr.apiClient(), pr.r.Context()
	grants, err := control.Grants(ctx)
	if group != "" && err == nil {
		err = control.Grant(ctx, api.Grant{Role: rolePull, Kind: meta.SubjectGroup, Subject: group, On: team})
	}
	for _, g := range grants {
		inside := g.On == team || strings.HasPrefix(g.On, team+"/") && want != auth.AudienceAnonymous
		if err == nil && inside && isEverybody(g) && g.Subject != group {
			err = control.Revoke(ctx, g)
		}
	}
	if err == nil && !pr.manages(team) { // no change was needed, so the control API has refused nothing
		err = api.ErrForbidden
	}
	if err != nil {
		return pr.hideTeamError(team, err)
	}
	return pr.audienceResult(team, want)
}

// audienceResult redirects to the team's page with the new audience. It warns if other roles make the audience differ
// from want.
func (pr *pageRequest) audienceResult(team string, want auth.Audience) error {
	now, err := pr.Authority.NamespaceAudience(team)
	if err != nil {
		return err
	}
	open, err := pr.Authority.Openings(team)
	if err != nil {
		return err
	}
	r := formResult{Sign: "ok", Title: "Only members may pull from " + team + " now."}
	switch {
	case now == "":
		r = formResult{Sign: "warn", Title: "Members may pull from " + team + ", and so may all whom Kubernetes allows it."}
	case now != want:
		r = formResult{Sign: "warn", Title: "Another role still lets others pull from " + team + "."}
		for _, p := range open {
			if want == auth.AudiencePrivate || p.Group == auth.GroupUnauthenticated {
				r.Lines = append(r.Lines, "The group "+p.Group+" has "+permission(p).String()+".")
			}
		}
		r.Lines = append(r.Lines, "An administrator can remove it with skerry role revoke.")
	case now == auth.AudienceAnonymous:
		r.Title = "Everybody may pull from " + team + " now."
	case now == auth.AudienceShared:
		r.Title = "Everybody who is signed in may pull from " + team + " now."
	}
	return pr.redirectWithResult(teamsRoot+team, r)
}
