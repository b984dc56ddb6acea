package console_test

import (
	"flag"
	"math/rand/v2"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
)

// A login is a user or a token of the random test. The zero value is an anonymous client.
type login struct {
	kind           meta.SubjectKind
	name, password string
}

func (r *registry) client(l login) *api.Client {
	return &api.Client{HTTP: http.DefaultClient, Base: r.url, User: l.name, Password: l.password}
}

// can sends a real request that needs a permission. The request is about something absent, so it changes nothing.
func (r *registry) can(l login, verb, repo string) bool {
	r.Helper()
	method := map[string]string{"pull": http.MethodGet, "push": http.MethodPut, "delete": http.MethodDelete}[verb]
	req, err := http.NewRequestWithContext(r.Context(), method, r.url+"/v2/"+repo+"/manifests/absent", nil)
	r.must(err)
	if l.name != "" {
		req.SetBasicAuth(l.name, l.password)
	}
	resp, err := http.DefaultClient.Do(req)
	r.must(err)
	defer resp.Body.Close()
	switch status, text, _ := read(r.T, resp); status {
	case http.StatusNotFound, http.StatusBadRequest:
		return true
	case http.StatusUnauthorized, http.StatusForbidden, http.StatusTooManyRequests:
	default:
		r.Fatalf("%s %s: %d %s", verb, repo, status, text)
	}
	return false
}

// matches reads a pattern as the manual describes it. An empty pattern matches all repositories.
func matches(pattern, repo string) bool {
	if !strings.Contains(pattern, "/") {
		repo, _, _ = strings.Cut(repo, "/")
	}
	return pattern == "" || meta.MatchGlob(pattern, repo)
}

// parseSummary reads the permissions in a text of the console.
func parseSummary(text string) (all []api.Permission) {
	for part := range strings.SplitSeq(text, ", ") {
		part, within, _ := strings.Cut(strings.TrimSuffix(part, " everywhere"), " within ")
		name, on, _ := strings.Cut(part, " on ")
		name = strings.NewReplacer("Everything", "pull push delete", "Admin", "pull push delete", "Push", "pull push").
			Replace(name)
		all = append(all, api.Permission{Actions: strings.Fields(strings.ToLower(name)), On: on, Within: within})
	}
	return all
}

var markup = regexp.MustCompile(`<[^>]*>`)

// cell returns the text in a column of the table row that starts with name, or "" if there is no such row.
func cell(page, name string, column int) string {
	for row := range strings.SplitSeq(page, "<tr ") {
		cells := strings.Split(markup.ReplaceAllString("<"+strings.ReplaceAll(row, "<td ", "\t<"), ""), "\t")
		if strings.TrimSpace(cells[0]) == name {
			return strings.TrimSpace(cells[column])
		}
	}
	return ""
}

// A population is a registry with users and tokens, whose access changes at random.
type population struct {
	*registry
	random   *rand.Rand
	root     *visitor
	logins   []login
	stranger login // never gets a role or a group
	repos    []string
}

func pick[T any](p *population, all ...T) T { return all[p.random.IntN(len(all))] }

func (r *registry) user(name string) login {
	password, err := r.admin.AddUser(r.Context(), name, api.UserRequest{})
	r.must(err)
	return login{meta.SubjectUser, name, password}
}

func (r *registry) token(by *api.Client, name string) login {
	password, err := by.AddToken(r.Context(), name, api.TokenRequest{Role: "registry-viewer", On: []string{"web"}})
	r.must(err)
	return login{meta.SubjectToken, name, password}
}

func (r *registry) grant(role string, kind meta.SubjectKind, subject, on string) {
	r.must(r.admin.Grant(r.Context(), api.Grant{Role: role, Kind: kind, Subject: subject, On: on}))
}

// shuffle replaces the roles, and edits the user.
func (p *population) shuffle() {
	old, err := p.admin.Grants(p.Context())
	p.must(err)
	for _, g := range old {
		p.must(p.admin.Revoke(p.Context(), g))
	}
	groups := []login{
		{kind: meta.SubjectGroup, name: pick(p, "dev", "ops")},
		{kind: meta.SubjectGroup, name: pick(p, auth.GroupAuthenticated, auth.GroupUnauthenticated)},
	}
	for _, l := range slices.Concat(p.logins, groups) {
		on := pick(p, "*", "web", "w*", "web/*", "web/app", "web/base/*", "*/app", "w?b/a*", "w*e/os", "lib")
		role := pick(p, auth.Roles()...).Name
		if role == auth.MetricsRole { // it cannot be granted on less
			on = "*"
		}
		p.grant(role, l.kind, l.name, on)
	}
	users, err := p.admin.Users(p.Context())
	p.must(err)
	q := api.UserEdit{Admin: new(p.random.IntN(8) == 0), Disabled: new(p.random.IntN(8) == 0)}
	if group := pick(p, "dev", "ops"); slices.Contains(users[1].Groups, group) {
		q.RemoveGroups = []string{group}
	} else {
		q.AddGroups = []string{group}
	}
	_, err = p.admin.EditUser(p.Context(), "ann", q)
	p.must(err)
}

// summaries returns all that the API and the console say about a login, by the place where they say it.
func (p *population) summaries(l login) map[string][]api.Permission {
	own, refused := p.client(l).WhoAmI(p.Context())
	all := map[string][]api.Permission{"whoami": own.Permissions}
	if l.kind == meta.SubjectUser {
		i, err := p.admin.UserIdentity(p.Context(), l.name)
		p.must(err)
		_, page := p.root.get("/console/accounts/")
		all["user show"], all["Users"] = i.Permissions, parseSummary(cell(page, l.name, 3))
	} else {
		tokens, err := p.admin.Tokens(p.Context())
		p.must(err)
		at := slices.IndexFunc(tokens, func(t api.Token) bool { return t.Name == l.name })
		_, page := p.root.get("/console/robots/")
		all["token show"], all["Tokens"] = tokens[at].Permissions, parseSummary(cell(page, l.name, 1))
	}
	if refused != nil {
		return all
	}
	_, page := p.visitor(l.name, l.password).get("/console/teams/")
	for _, team := range []string{"web", "lib"} {
		if role := cell(page, team, 2); role != "" {
			all["role in "+team] = parseSummary(role)
		}
	}
	return all
}

func (p *population) comparePermissions(l login) {
	summaries := p.summaries(l)
	for _, repo := range p.repos {
		for _, verb := range []string{"pull", "push", "delete"} {
			can := p.can(l, verb, repo)
			for place, all := range summaries {
				if team, is := strings.CutPrefix(place, "role in "); is && !matches(team, repo) {
					continue
				}
				if can != slices.ContainsFunc(all, func(said api.Permission) bool {
					return slices.Contains(said.Actions, verb) && matches(said.On, repo) && matches(said.Within, repo)
				}) {
					p.Errorf("%s can %s %s: %t, but %q says %v", l.name, verb, repo, can, place, all)
				}
			}
		}
	}
}

// audience returns the label that real pulls show to be right for some repositories.
func (p *population) audience(repos ...string) string {
	for i, l := range []login{{}, p.stranger} {
		name := []string{"Public", "Shared"}[i]
		closed := slices.DeleteFunc(slices.Clone(repos), func(repo string) bool { return p.can(l, "pull", repo) })
		if len(closed) == 0 {
			return name
		}
		if len(closed) < len(repos) {
			return "Partly " + strings.ToLower(name)
		}
	}
	return "Private"
}

func (p *population) compareLabels() {
	web := p.audience(p.repos[:3]...)
	for path, want := range map[string]string{
		"teams/?q=web": web, "teams/web": web, "images/web/": web, "images/web/app": p.audience("web/app"),
	} {
		if _, page := p.root.get("/console/" + path); !strings.Contains(page, `label__text">`+want+"<") {
			p.Errorf("%s lacks the label %s", path, want)
		}
	}
}

var accessSeeds = flag.Uint64("access-seeds", 12, "how many random sets of roles are compared with real requests")

func TestSummariesOfAccessAgreeWithRequests(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	ann := r.user("ann")
	r.grant("registry-viewer", ann.kind, ann.name, "web")
	p := &population{
		registry: r, root: r.visitor(r.admin.User, r.admin.Password), stranger: r.user("stranger"),
		logins: []login{ann, r.token(r.client(ann), "ann/laptop"), r.token(r.admin, "ci")},
		repos:  []string{"web", "web/app", "web/base/os", "lib/app"},
	}
	for _, repo := range p.repos {
		r.push(repo, "1", "one")
	}
	for seed := range *accessSeeds {
		p.random = rand.New(rand.NewPCG(seed, 0))
		p.shuffle()
		for _, l := range p.logins {
			p.comparePermissions(l)
		}
		p.compareLabels()
		if t.Failed() {
			grants, _ := r.admin.Grants(t.Context())
			t.Fatalf("seed %d has the roles %v", seed, grants)
		}
	}
}

func TestPrivateClosesANamespaceOrNamesWhatIsOpen(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	root := r.visitor(r.admin.User, r.admin.Password)
	const page = "/console/teams/web"
	private := url.Values{"access": {"private"}}
	for _, on := range []string{"web/*", "web/base/*", "website"} {
		r.grant("system:image-puller", meta.SubjectGroup, auth.GroupUnauthenticated, on)
	}
	wantText(t, root.leads(page+"/-/access", private, page), "Only members may pull")
	if r.can(login{}, "pull", "web/base/os") || !r.can(login{}, "pull", "website/app") {
		t.Error("the wrong roles were revoked")
	}
	r.grant("system:image-puller", meta.SubjectGroup, auth.GroupUnauthenticated, "*/app")
	wantText(t, root.leads(page+"/-/access", private, page), "system:unauthenticated has Pull on */app", "Partly public")
	typo := url.Values{"name": {"dve"}, "kind": {"Group"}, "role": {"registry-viewer"}}
	wantText(t, root.leads(page+"/-/add", typo, page), "No known user is in the group dve")
}
