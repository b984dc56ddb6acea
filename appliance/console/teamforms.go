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
func (v *visit) teamsForm(rest string) error {
	if rest == "-/new" {
		return v.newTeam()
	}
	team, action, _ := strings.Cut(rest, "/-/")
	if repo, err := meta.ParseRepoName(team); err != nil || repo.Namespace() != team {
		return meta.ErrNotFound
	}
	switch action {
	case "add":
		return v.addMember(team)
	case "members":
		return v.changeMembers(team)
	case "about":
		return v.describeTeam(team)
	case "access":
		return v.changeAudience(team)
	}
	return errMethod
}

func (v *visit) addMember(team string) error {
	form := v.r.PostForm
	add := memberForm{Name: strings.TrimSpace(form.Get("name")), Kind: form.Get("kind"), Role: form.Get("role")}
	g := api.Grant{Role: add.Role, Kind: meta.SubjectKind(add.Kind), Subject: add.Name, On: team}
	err := v.control().Grant(v.r.Context(), g)
	if err != nil {
		var ok bool
		if add.mistake, ok = mistakeOf(err); !ok || !v.manages(team) {
			return v.hidden(team, err)
		}
		return v.team(team, add, nil)
	}
	r := result{Sign: "ok", Title: add.Name + " has the role " + roleName(add.Role) + " in " + team + " now."}
	if v.viewer.Admin { // others must not learn which groups exist
		users, err := v.Operator.Users(v.r.Context())
		if remark := g.GroupRemark(users); err == nil && remark != "" {
			r.Sign, r.Lines = "warn", []string{remark}
		}
	}
	return v.done(teamsRoot+team, r)
}

// describeTeam changes the title and the description of a team.
func (v *visit) describeTeam(team string) error {
	form := v.r.PostForm
	about := aboutForm{Team: api.Team{
		Name: team, Title: strings.TrimSpace(form.Get("title")), Description: strings.TrimSpace(form.Get("description")),
	}}
	if err := v.control().SetTeam(v.r.Context(), about.Team); err != nil {
		var ok bool
		if about.mistake, ok = mistakeOf(err); !ok || !v.manages(team) {
			return v.hidden(team, err)
		}
		return v.team(team, memberForm{}, &about)
	}
	return v.done(teamsRoot+team, result{Sign: "ok", Title: "The description of " + team + " was changed."})
}

// hidden returns [meta.ErrNotFound] if the reader may not know that the team exists, and err otherwise.
func (v *visit) hidden(team string, err error) error {
	all, failed := v.ownTeams()
	if failed == nil && !slices.ContainsFunc(all, func(t teamRow) bool { return t.Name == team }) {
		return meta.ErrNotFound
	}
	return err
}

// changeMembers revokes one role, or gives the members the roles that were selected for them.
func (v *visit) changeMembers(team string) error {
	form, control, ctx := v.r.PostForm, v.control(), v.r.Context()
	if key := form.Get("remove"); key != "" {
		old, err := grantOf(key)
		if err == nil {
			err = control.Revoke(ctx, old)
		}
		if err != nil {
			return v.hidden(team, err)
		}
		title := old.Subject + " no longer has the role " + roleName(old.Role) + " on " + old.On + "."
		return v.done(teamsRoot+team, result{Sign: "ok", Title: title})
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
			return v.hidden(team, err)
		}
		changed = append(changed, old.Subject)
	}
	if len(changed) == 0 {
		return v.done(teamsRoot+team, result{Sign: "warn", Title: "No role was changed."})
	}
	return v.done(teamsRoot+team, result{Sign: "ok", Title: "Changed the role of " + listing(changed) + "."})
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
func (v *visit) changeAudience(team string) error {
	want := auth.Audience(v.r.PostForm.Get("access"))
	groups := map[auth.Audience]string{
		auth.AudienceAnonymous: auth.GroupUnauthenticated, auth.AudienceShared: auth.GroupAuthenticated,
		auth.AudiencePrivate: "",
	}
	group, known := groups[want]
	if !known {
		return errForm
	}
	if want == auth.AudienceAnonymous && v.manages(team) && !v.r.PostForm.Has("sure") {
		return v.ask("teams", question{
			Crumbs: []crumb{{"Namespaces", teamsRoot}, {team, teamsRoot + team}, {"Access", v.r.URL.Path}},
			Title:  "Let everybody pull from " + team + "?", Button: "Let everybody pull", Back: teamsRoot + team,
			Lines: []string{
				"Everybody who reaches " + v.at.Host + " can then pull all images of the namespace, without signing in.",
				"You can change this again.",
			},
			Hidden: []hidden{{"access", string(want)}, {"sure", "1"}},
		})
	}
	control, ctx := v.control(), v.r.Context()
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
	if err == nil && !v.manages(team) { // no change was needed, so the control API has refused nothing
		err = api.ErrForbidden
	}
	if err != nil {
		return v.hidden(team, err)
	}
	return v.audienceResult(team, want)
}

// audienceResult redirects to the team's page with the new audience. It warns if other roles make the audience differ
// from want.
func (v *visit) audienceResult(team string, want auth.Audience) error {
	now, err := v.Authority.NamespaceAudience(team)
	if err != nil {
		return err
	}
	open, err := v.Authority.Openings(team)
	if err != nil {
		return err
	}
	r := result{Sign: "ok", Title: "Only members may pull from " + team + " now."}
	switch {
	case now == "":
		r = result{Sign: "warn", Title: "Members may pull from " + team + ", and so may all whom Kubernetes allows it."}
	case now != want:
		r = result{Sign: "warn", Title: "Another role still lets others pull from " + team + "."}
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
	return v.done(teamsRoot+team, r)
}
