package console

import (
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
)

// The actions that change who may pull from one repository.
const (
	makePublic  = "public"
	makePrivate = "private"
)

// isRepositoryName reports whether a role on a pattern applies to exactly one repository. Without a slash, it would
// apply to an entire namespace.
func isRepositoryName(pattern string) bool {
	return strings.Contains(pattern, "/") && !strings.ContainsAny(pattern, "*?")
}

// publicRepositories returns the repositories of a team that are public because of a role on their own name.
func (pr *pageRequest) publicRepositories(team string) (names []string, err error) {
	open, err := pr.Authority.Openings(team)
	for _, p := range open {
		if p.Group == auth.GroupUnauthenticated && isRepositoryName(p.On) {
			names = append(names, p.On)
		}
	}
	return names, err
}

// addAccess adds who can read or write the repository. It skips a search, which reloads the page at each key.
func (pr *pageRequest) addAccess(p *repositoryPage) (err error) {
	if !pr.manages(string(p.Name)) || p.View != viewTags || p.Query != "" {
		return nil
	}
	p.Access, p.AccessNotes, err = pr.accessTo(p.Name)

	// A name without a slash also stands for a namespace, whose list has roles on other repositories.
	p.Access = slices.DeleteFunc(p.Access, func(a api.Access) bool { return !auth.Covers(a.On, string(p.Name)) })
	return err
}

// audienceAction returns the action that the page of a repository offers to the reader, or "".
func (pr *pageRequest) audienceAction(repo meta.RepoName, now auth.Audience) (string, error) {
	name := string(repo)
	if !isRepositoryName(name) || !pr.manages(name) {
		return "", nil
	}
	if now != auth.AudienceAnonymous {
		return makePublic, nil
	}

	public, err := pr.publicRepositories(repo.Namespace())
	if !slices.Contains(public, name) { // a wider role opens it
		return "", err
	}
	return makePrivate, nil
}

// changeRepositoryAudience asks whether to make a repository public or private, and does so.
func (pr *pageRequest) changeRepositoryAudience(repo meta.RepoName, action string) error {
	name := string(repo)
	switch err := pr.checkAllowed(auth.Pull, repo); {
	case err != nil:
		return err
	case !isRepositoryName(name):
		return meta.ErrNotFound
	case !pr.manages(name):
		return api.ErrForbidden
	}

	now, err := pr.Authority.Audience(name)
	if err != nil {
		return err
	}
	grants, err := pr.grants()
	if err != nil {
		return err
	}
	roles := slices.DeleteFunc(grants, func(g api.Grant) bool { return g.On != name || everybodyIn(g) == "" })

	q := confirmationPage{
		Crumbs: append(breadcrumbsOf(repo), breadcrumb{"Access", pr.r.URL.Path}), Back: imagesRoot + name,
		Title: "Make " + name + " " + action + "?", Button: "Make " + action, State: audienceFact(now, roles).mark(),
	}
	if action == makePrivate {
		return pr.closeRepository(name, q, roles)
	}
	return pr.openRepository(repo, q)
}

// openRepository completes the question q, and then lets everybody pull from a repository.
func (pr *pageRequest) openRepository(repo meta.RepoName, q confirmationPage) error {
	name := string(repo)
	q.Lines = []string{
		"Everybody who reaches " + pr.at.Host + " can then pull all images of this repository, without signing in.",
		"This includes later images, even if you delete the repository and use its name again.",
		"Other repositories stay as they are.",
	}
	if source, cached := pr.UpstreamOf(repo); cached {
		q.Danger = true
		q.Warning = "This is a cache. If " + source + " is private, this shares a private image with everybody."
	}

	return pr.confirmThen("images", q, func() error {
		opening := api.Grant{Role: rolePull, Kind: meta.SubjectGroup, Subject: auth.GroupUnauthenticated, On: name}
		if err := pr.apiClient().Grant(pr.r.Context(), opening); err != nil {
			return pr.confirmAgain("images", q, err)
		}
		return pr.redirectWithResult(q.Back, formResult{Sign: "ok", Title: "Everybody may pull from " + name + " now."})
	})
}

// closeRepository completes the question q, and then revokes the roles of the built-in groups on a repository.
func (pr *pageRequest) closeRepository(name string, q confirmationPage, roles []api.Grant) error {
	for _, g := range roles {
		q.Lines = append(q.Lines, everybodyIn(g)+" loses the role "+roleName(g.Role)+" on this repository.")
	}
	q.Lines = append(q.Lines, "Roles on the namespace, or on a pattern, still apply.")

	return pr.confirmThen("images", q, func() error {
		lost, err := pr.revokeAll(roles)
		if err != nil {
			return err
		}
		now, err := pr.Authority.Audience(name)
		if err != nil {
			return err
		}

		r := audienceResult(name, auth.AudiencePrivate, now)
		r.Lines = lost
		return pr.redirectWithResult(q.Back, r)
	})
}
