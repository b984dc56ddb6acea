package console

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
)

func (pr *pageRequest) addMember(team string) error {
	form := pr.r.PostForm
	add := memberForm{Name: strings.TrimSpace(form.Get("name")), Kind: form.Get("kind"), Role: form.Get("role")}
	g := api.Grant{Role: add.Role, Kind: meta.SubjectKind(add.Kind), Subject: add.Name, On: team}
	grants, err := pr.grants()
	if err != nil {
		return err
	}

	return pr.confirmRoles(team, grants, []roleChange{{next: g}}, func() error {
		if err := pr.apiClient().Grant(pr.r.Context(), g); err != nil {
			var ok bool
			if add.formError, ok = formErrorOf(err); !ok || !pr.manages(team) {
				return pr.hideTeamError(team, err)
			}
			return pr.team(team, add, nil)
		}

		r := pr.memberResult(g)
		if kept := higherRoles(grants, g); kept != nil {
			r.Sign, r.Title, r.Lines = "warn", kept[0], slices.Concat(kept[1:], []string{
				"The role " + roleName(g.Role) + " was added, but takes nothing away. For that, remove the higher role.",
			}, r.Lines)
		}
		return pr.redirectWithResult(teamsRoot+team, r)
	})
}

// higherRoles returns a sentence for each of grants that allows the subject of g more than g does, in the same place.
func higherRoles(grants []api.Grant, g api.Grant) (kept []string) {
	for _, other := range grants {
		allowsMore := auth.RoleActions(other.Role)&^(auth.RoleActions(g.Role)|auth.Scrape) != 0
		if other.Kind == g.Kind && other.Subject == g.Subject && allowsMore && auth.Covers(other.On, g.On) {
			kept = append(kept, g.Subject+" keeps the role "+roleName(other.Role)+" "+onPattern(other.On)+".")
		}
	}
	return kept
}

// memberResult describes a new role. Only the administrators of the registry may list all users, so other readers get
// the same text for each name.
func (pr *pageRequest) memberResult(g api.Grant) formResult {
	const forToken = "For a token, remove this member, and add it with the kind Token."
	granted := formResult{Sign: "ok", Title: g.Subject + " has the role " + roleName(g.Role) + " in " + g.On + " now."}
	if g.Kind == meta.SubjectToken { // the control API rejects an unknown token
		return granted
	}

	kind := strings.ToLower(string(g.Kind))
	unchecked := granted
	unchecked.Lines = []string{
		"The name was not checked. If no such " + kind + " exists, the role waits for a later one with this name.", forToken,
	}
	if !pr.viewer.Admin {
		return unchecked
	}
	users, err := pr.Operator.Users(pr.r.Context())
	if err != nil {
		return unchecked
	}

	remark := g.Remark(users)
	if remark == "" {
		return granted
	}
	advice := forToken
	if similar := api.SimilarUser(g.Subject, users); g.Kind == meta.SubjectUser && similar != "" {
		advice = "Did you mean " + similar + "?"
	}
	return formResult{
		Sign: "warn", Title: "The role " + roleName(g.Role) + " in " + g.On + " waits for a " + kind + " " + g.Subject + ".",
		Lines: []string{remark, advice},
	}
}

// A roleChange replaces the role of a member. old is zero for a new member, and next for a removed one.
type roleChange struct {
	old, next api.Grant
	final     bool // the reader may not give the member another role, or old again
}

// roleChangesOf returns the row that the user removes from the list of members, or else the rows with another role.
func roleChangesOf(form url.Values) (all []roleChange, err error) {
	if form.Has("remove") {
		old, err := grantOf(form.Get("remove"))
		return []roleChange{{old: old}}, err
	}

	keys, roles := form["member"], form["role"]
	if len(keys) != len(roles) {
		return nil, errForm
	}

	for i, key := range keys {
		old, err := grantOf(key)
		if err != nil {
			return nil, err
		}
		next := old
		next.Role = roles[i]
		if next.Role != old.Role {
			all = append(all, roleChange{old: old, next: next})
		}
	}
	return all, nil
}

// changeMembers removes a member, or gives the members the roles that were selected for them. It changes nothing if one
// of them has lost the role that the page has shown, because the new role would undo that revocation (I16).
func (pr *pageRequest) changeMembers(team string) error {
	changes, err := roleChangesOf(pr.r.PostForm)
	if err != nil {
		return err
	}
	if len(changes) == 0 {
		return pr.redirectWithResult(teamsRoot+team, formResult{Sign: "warn", Title: "No role was changed."})
	}

	grants, err := pr.apiClient().Grants(pr.r.Context())
	if err != nil {
		return pr.hideTeamError(team, err)
	}
	var gone []string
	for _, c := range changes {
		if !slices.ContainsFunc(grants, c.old.Same) {
			gone = append(gone, c.old.Subject+" is no longer a member with the role "+roleName(c.old.Role)+".")
		}
	}
	if len(gone) > 0 && !pr.manages(team) { // the reader does not see the roles
		return pr.hideTeamError(team, api.ErrForbidden)
	}
	if len(gone) > 0 {
		return pr.redirectWithResult(teamsRoot+team, formResult{
			Sign: "warn", Title: "The members have changed since you opened the page. Nothing was changed.", Lines: gone,
		})
	}

	list, _, err := pr.accessTo(meta.RepoName(team))
	if err != nil {
		return err
	}
	for i, c := range changes {
		changes[i].final = slices.ContainsFunc(list, func(a api.Access) bool { return a.Same(c.old) && !a.MayChange })
	}

	return pr.confirmRoles(team, grants, changes, func() error {
		if pr.r.PostForm.Has("remove") {
			return pr.removeMember(team, changes[0].old)
		}
		return pr.replaceRoles(team, grants, changes)
	})
}

// confirmRoles calls change. It asks first if a built-in group gets a role, if the team loses its last
// administrator, or if the reader cannot undo a removal. grants has the present roles.
func (pr *pageRequest) confirmRoles(team string, grants []api.Grant, changes []roleChange, change func() error) error {
	q := teamQuestion(team)
	q.Danger = true
	administers := func(g api.Grant) bool {
		return g.On == team && g.Kind != meta.SubjectToken && auth.CreatesTokens(g.Role)
	}
	if slices.ContainsFunc(grants, administers) && !slices.ContainsFunc(rolesAfter(grants, changes), administers) {
		q.Title, q.Button = "Remove the last administrator of "+team+"?", "Remove the administrator"
		q.Lines = []string{
			"No member can then change the members and the rules of " + team + ".",
			"The administrators of the registry can still do that.",
		}
	}

	for _, c := range changes {
		if administers(c.old) {
			q.Lines = append(q.Lines, c.old.Subject+" loses the role "+roleName(c.old.Role)+".")
		}
		if c.final && c.next.Role == "" {
			q.Title, q.Button = "Remove "+c.old.Subject+" from "+team+"?", "Remove the member"
			q.Warning = "You cannot undo this. Only the registry's administrators can give the role again."
		}
		if who := everybodyIn(c.next); who != "" {
			q.Title, q.Button = "Give everybody a role in "+team+"?", "Give everybody the role"
			q.Lines = append(q.Lines, who+" gets the role "+roleName(c.next.Role)+" on "+c.next.On+".")
		}
	}
	if q.Title == "" || !pr.manages(team) {
		return change()
	}

	for _, name := range []string{"name", "kind", "member", "role", "remove"} {
		for _, value := range pr.r.PostForm[name] {
			q.Hidden = append(q.Hidden, hiddenField{name, value})
		}
	}
	return pr.confirmForm(q, change)
}

// rolesAfter returns grants with some changes.
func rolesAfter(grants []api.Grant, changes []roleChange) []api.Grant {
	after := slices.Clone(grants)
	for _, c := range changes {
		after = append(slices.DeleteFunc(after, c.old.Same), c.next)
	}
	return after
}

// removeMember revokes a role.
func (pr *pageRequest) removeMember(team string, old api.Grant) error {
	if err := pr.apiClient().Revoke(pr.r.Context(), old); err != nil {
		return pr.hideTeamError(team, err)
	}

	to := teamsRoot + team
	if who, err := pr.Authority.Authenticate(pr.r); err == nil && who.Throughout(team) == 0 { // the reader has left
		to = teamsRoot
	}
	title := old.Subject + " no longer has the role " + roleName(old.Role) + " on " + old.On + "."
	return pr.redirectWithResult(to, formResult{Sign: "ok", Title: title})
}

// replaceRoles makes changes. It makes none if the control API would reject one. grants has the present roles.
func (pr *pageRequest) replaceRoles(team string, grants []api.Grant, changes []roleChange) error {
	// The reader's own roles come last, because a reader who lowers her own role can change nothing afterwards.
	var others, own []roleChange
	for _, c := range changes {
		mayGrant := auth.CheckBinding(meta.Binding(c.next)) == nil && (pr.viewer.Admin || pr.who.Has(c.next.Role, c.next.On))
		switch {
		case pr.manages(team) && (c.final || !mayGrant):
			return pr.redirectWithResult(teamsRoot+team, formResult{
				Sign: "warn", Title: "You cannot give " + c.old.Subject + " this role. Nothing was changed.",
			})
		case c.old.Subject == pr.who.Name, slices.Contains(pr.who.Groups, c.old.Subject), everybodyIn(c.old) != "":
			own = append(own, c)
		default:
			others = append(others, c)
		}
	}

	r, after := formResult{Sign: "ok"}, rolesAfter(grants, changes)
	var changed []string
	for _, c := range slices.Concat(others, own) {
		if err := pr.replaceRole(c, slices.ContainsFunc(grants, c.next.Same)); err != nil {
			return pr.hideTeamError(team, err)
		}
		changed = append(changed, c.old.Subject)
		if kept := higherRoles(after, c.next); kept != nil {
			r.Sign, r.Lines = "warn", append(r.Lines, kept...)
		}
	}
	r.Title = "Changed the role of " + listing(changed) + "."
	return pr.redirectWithResult(teamsRoot+team, r)
}

// replaceRole makes a change. It grants first, so that a failure leaves the old role. hadNext is true if the member
// already has the new role, too.
func (pr *pageRequest) replaceRole(c roleChange, hadNext bool) error {
	control, ctx := pr.apiClient(), pr.r.Context()
	if err := control.Grant(ctx, c.next); err != nil {
		return err
	}

	err := control.Revoke(ctx, c.old)
	refused, isRefusal := refusal(err)
	justRemoved := isRefusal && refused.Code == http.StatusNotFound
	if justRemoved && !hadNext && control.Revoke(ctx, c.next) == nil {
		return err
	}

	pr.noteSaved(c.next.Subject + " has the role " + roleName(c.next.Role) + " now.")
	return err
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
