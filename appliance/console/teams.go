package console

import (
	"cmp"
	"errors"
	"net/http"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
)

const teamsRoot = root + "teams/"

// A teamsPage lists the namespaces. People call them teams, because a namespace belongs to a team.
type teamsPage struct {
	Query string
	Teams []teamRow
	Count int // the number of teams before the search filters them
	Admin bool
}

// Search returns the field that filters the list.
func (p teamsPage) Search() search { return search{p.Query, "Namespace or member"} }

// Says returns the number of listed teams, as text.
func (p teamsPage) Says() string { return many(len(p.Teams), "namespace", "namespaces") }

// A teamRow is a team in the list.
type teamRow struct {
	team

	Title   string
	Members []string // the subjects with a role in the team; empty unless the reader manages it
}

// Has returns the number of members, as text.
func (r teamRow) Has() string {
	if len(r.Members) == 0 {
		return "–"
	}
	return many(len(r.Members), "member", "members")
}

// teamsSection serves the list of teams, and a page for each team.
func (v *visit) teamsSection(rest string) error {
	name, action, _ := strings.Cut(rest, "/-/")
	switch {
	case rest == "":
		return v.teams()
	case rest == "-/new":
		return v.newTeam()
	case action != "":
		return meta.ErrNotFound
	}
	return v.team(name, memberForm{}, nil)
}

func (v *visit) teams() error {
	all, err := v.ownTeams()
	if err != nil {
		return err
	}
	p := teamsPage{Query: v.searched(v.r.URL.Query().Get("q")), Count: len(all), Admin: v.viewer.Admin}
	found := func(name string) bool {
		return meta.MatchGlob("*"+strings.ToLower(strings.Trim(p.Query, "*"))+"*", strings.ToLower(name))
	}
	for _, t := range all {
		if found(t.Name) || found(t.Title) || slices.ContainsFunc(t.Members, found) {
			p.Teams = append(p.Teams, t)
		}
	}
	return v.show(http.StatusOK, "teams.html", "Namespaces", "teams", p)
}

// ownTeams returns the teams that the reader manages, or in which the reader may pull from at least one repository.
func (v *visit) ownTeams() (all []teamRow, err error) {
	spaces, err := v.Catalog.Namespaces(v.r.Context(), v.viewer)
	if err != nil {
		return nil, err
	}
	grants, err := v.grants()
	if err != nil {
		return nil, err
	}
	at := map[string]int{}
	add := func(name string) *teamRow {
		i, known := at[name]
		if !known {
			i, at[name] = len(all), len(all)
			all = append(all, teamRow{team: team{Name: name}})
		}
		return &all[i]
	}
	for _, s := range spaces {
		add(s.Name).Repositories = s.Repositories
	}
	for _, g := range grants {
		if repo, err := meta.ParseRepoName(g.On); err != nil || repo.Namespace() != g.On || !v.manages(g.On) {
			continue // the grant is on a pattern, a repository, or a team that the reader does not manage
		}
		add(g.On)
	}
	texts, err := v.teamTexts()
	if err != nil {
		return nil, err
	}
	for i, t := range all {
		if v.manages(t.Name) {
			all[i].Members = memberNames(membersOf(t.Name, grants))
		}
		all[i].Title = texts[t.Name].Title
		audience, err := v.Authority.NamespaceAudience(t.Name)
		if err != nil {
			return nil, err
		}
		all[i].Label = audienceLabel(audience)
		all[i].May = v.teamRole(t.Name)
	}
	slices.SortFunc(all, func(a, b teamRow) int { return cmp.Compare(a.Name, b.Name) })
	return all, nil
}

// memberNames returns the names of the members. A member with several roles counts once.
func memberNames(members []teamMember) (names []string) {
	seen := map[meta.Grantee]bool{}
	for _, m := range members {
		if who := (meta.Grantee{Kind: m.Kind, Name: m.Subject}); !seen[who] && !isEverybody(m.Grant) {
			seen[who] = true
			names = append(names, m.Subject)
		}
	}
	return names
}

// manages reports whether the reader may grant roles on a team.
func (v *visit) manages(team string) bool {
	return v.viewer.Admin || !v.anonymous() && v.who.Delegates(team)
}

// teamTexts returns the titles and descriptions that the control API shows to the reader. Robots get none.
func (v *visit) teamTexts() (map[string]api.Team, error) {
	all := map[string]api.Team{}
	access, err := v.Operator.For(v.r)
	if errors.Is(err, api.ErrForbidden) {
		return all, nil
	}
	if err != nil {
		return nil, err
	}
	teams, err := access.Teams(v.r.Context())
	for _, t := range teams {
		all[t.Name] = t
	}
	return all, err
}

// grants returns the grants that the control API shows to the reader. For a robot it returns nil.
func (v *visit) grants() ([]api.Grant, error) {
	access, err := v.Operator.For(v.r)
	if errors.Is(err, api.ErrForbidden) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return access.Grants(v.r.Context())
}

// isEverybody reports whether a grant gives the pull role to all signed-in or all anonymous clients. Pages show such a
// grant as the team's audience, not as a member.
func isEverybody(g api.Grant) bool {
	return g.Kind == meta.SubjectGroup && (g.Role == rolePull || g.Role == "system:image-puller") &&
		(g.Subject == auth.GroupAuthenticated || g.Subject == auth.GroupUnauthenticated)
}

// newTeam asks for the name of a team, and redirects to its page. The team exists only once it has a member or an
// image.
func (v *visit) newTeam() error {
	if !v.viewer.Admin {
		return api.ErrForbidden
	}
	q := question{
		Crumbs: []crumb{{"Namespaces", teamsRoot}, {"New", v.r.URL.Path}}, Title: "New namespace",
		Lines: []string{"The namespace is the first part of its image names.", "Next, add its first member."},
		Label: "Name", Hint: "Lowercase letters, digits, and . _ - between them", Button: "Continue", Back: teamsRoot,
		Typed: strings.TrimSpace(v.r.PostForm.Get("typed")),
	}
	if v.r.Method != http.MethodPost {
		return v.ask("teams", q)
	}
	if name, err := meta.ParseRepoName(q.Typed); err != nil || name.Namespace() != q.Typed {
		q.Error = "This name is invalid."
		return v.ask("teams", q)
	}
	v.leadTo(teamsRoot + q.Typed)
	return nil
}
