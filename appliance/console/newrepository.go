package console

import (
	"cmp"
	"encoding/json"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/images/catalog"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

const newRepositoryPath = imagesRoot + "-/new"

// The ways to fill a new repository, as the form names them. Without a Kubernetes cluster, only administrators have a
// choice.
const (
	fillPush   = "push"
	fillImport = "import"
	fillMirror = "mirror"
)

// A newRepositoryPage is the form for a new repository, and the commands for its first push.
type newRepositoryPage struct {
	formError

	Crumbs                         []breadcrumb
	Teams                          []selectOption
	Team, Name, Fill, Source, Tags string // as they were typed
	Again, Insecure                bool
	Admin                          bool
	Cluster                        bool // the repository gets an image stream in a Kubernetes cluster
	Waits                          bool // the page shows the commands for the first push
}

// MayFill reports whether the reader can fill the repository from another registry.
func (p newRepositoryPage) MayFill() bool { return p.Admin || p.Cluster }

// Repository returns the name of the new repository.
func (p newRepositoryPage) Repository() string {
	return cmp.Or(p.Team, "TEAM") + "/" + cmp.Or(p.Name, "NAME")
}

// Push returns the commands for the first push. It replaces an invalid name with placeholders, because a link can
// prefill the form, and the user pastes the commands into a shell.
func (p newRepositoryPage) Push(at url.URL) []shellCommand {
	if _, err := meta.ParseRepoName(cmp.Or(p.Team, "team") + "/" + cmp.Or(p.Name, "name")); err != nil {
		p.Team, p.Name = "", ""
	}
	image := at.Host + "/" + p.Repository() + ":TAG"
	docker := plain.Command("docker", "tag", "IMAGE", image) + " && " + plain.Command("docker", "push", image)
	return []shellCommand{
		{"Push with podman", clientCommand(at, "podman", "push", "IMAGE", image)},
		{"Push with " + dockerName(at), docker},
	}
}

// TeamField returns the text field for the team. The page shows it if there are no teams to choose from.
func (p newRepositoryPage) TeamField() textField {
	return textField{"team", "Namespace", p.Team, "The first part of the name", true}
}

// NameField returns the field for the name.
func (p newRepositoryPage) NameField() textField {
	return textField{"name", "Name", p.Name, "Lowercase letters, digits, and . _ - / between them", !p.Admin || p.Cluster}
}

// SourceFields returns the fields for images that come from another registry.
func (p newRepositoryPage) SourceFields() []textField {
	return []textField{
		{"source", "Source repository", p.Source, "For example quay.io/team/app", false},
		{"tags", "Tags", p.Tags, "Comma-separated names or patterns, for example 17.2, 17.*", false},
	}
}

// Fills returns the ways to fill the repository.
func (p newRepositoryPage) Fills() []radioButton {
	empty := radioButton{fillPush, "Empty", "It waits for the first push", p.Fill == fillPush}
	if p.Cluster {
		return []radioButton{
			empty,
			{
				fillMirror, "Import the current tags of a remote repository",
				"Once, and at most 50 tags. The cluster does not look for new tags.", p.Fill == fillMirror,
			},
			{fillImport, "Import selected tags of a remote repository", "Once or periodically", p.Fill == fillImport},
		}
	}
	return []radioButton{
		empty,
		{fillImport, "Import tags of a remote repository", "Once", p.Fill == fillImport},
		{
			fillMirror, "Mirror a remote repository",
			"New tags are imported every hour. The repository keeps its upstream name, for example quay.io/team/app.",
			p.Fill == fillMirror,
		},
	}
}

// A radioButton is a radio button with a description.
type radioButton struct {
	Value, Name, About string
	Chosen             bool
}

// newRepository shows the form for a new repository, or handles it.
func (pr *pageRequest) newRepository() error {
	if pr.anonymous() {
		return api.ErrUnauthorized
	}
	q := pr.r.PostForm
	if pr.r.Method != http.MethodPost {
		q = pr.r.URL.Query()
	}
	p := newRepositoryPage{
		Crumbs: []breadcrumb{{"Images", imagesRoot}, {"New repository", newRepositoryPath}}, Admin: pr.viewer.Admin,
		Team: q.Get("team"), Name: strings.TrimSpace(q.Get("name")), Fill: q.Get("fill"),
		Source: strings.TrimSpace(q.Get("source")), Tags: q.Get("tags"), Again: q.Has("again"), Insecure: q.Has("insecure"),
	}
	streams, err := pr.Operator.Streams(pr.r.Context())
	p.Cluster = err == nil && streams.Kept // Streams fails if there is no Kubernetes cluster
	if !p.MayFill() || p.Fill == "" {
		p.Fill = fillPush
	}
	spaces, err := pr.Catalog.Namespaces(pr.r.Context(), pr.viewer)
	if err != nil {
		return err
	}
	teams := pr.pushTeams(spaces)
	if p.Team != "" && !slices.Contains(teams, p.Team) && pr.manages(p.Team) {
		teams = append(teams, p.Team) // the team has no image yet
	}
	if len(teams) == 0 && !p.Admin {
		return api.ErrForbidden
	}
	for _, name := range teams {
		p.Teams = append(p.Teams, selectOption{name, name, name == p.Team})
	}
	if p.Team == "" && len(teams) > 0 {
		p.Team = teams[0]
	}
	if pr.r.Method == http.MethodPost {
		return pr.fillRepository(p)
	}
	return pr.showNewRepository(p)
}

func (pr *pageRequest) showNewRepository(p newRepositoryPage) error {
	return pr.show(p.status(), "newrepository.html", "New repository", "images", p)
}

// pushTeams returns the teams to which the reader may push. For a Kubernetes user it returns all of spaces, to avoid
// one request to the Kubernetes cluster for each team.
func (pr *pageRequest) pushTeams(spaces []catalog.Namespace) (names []string) {
	for _, s := range pr.withEmptyTeams(spaces) {
		if !pr.anonymous() && (pr.who.Has("system:image-pusher", s.Name) || pr.who.Method == auth.MethodKubernetes) {
			names = append(names, s.Name)
		}
	}
	return names
}

// fillRepository fills the new repository, or shows the commands to push to it.
func (pr *pageRequest) fillRepository(p newRepositoryPage) error {
	if p.Fill == fillMirror && !p.Cluster {
		return pr.addMirror(p)
	}
	repo, err := meta.ParseRepoName(p.Repository())
	if err != nil || p.Name == "" || repo.Namespace() != p.Team {
		p.Error = "This name is invalid."
		return pr.showNewRepository(p)
	}
	may, err := pr.allowed(auth.Pull|auth.Push, repo)
	switch {
	case err != nil:
		return err
	case !may:
		p.formError = formError{"You cannot push to " + string(repo) + ".", http.StatusForbidden}
	case p.Cluster:
		return pr.createStream(p, repo)
	case p.Fill == fillImport:
		return pr.importInto(p, repo)
	default:
		p.Waits = true
	}
	return pr.showNewRepository(p)
}

// createStream creates the repository as an image stream in the Kubernetes cluster, which then imports the images.
func (pr *pageRequest) createStream(p newRepositoryPage, repo meta.RepoName) error {
	q := api.StreamRequest{Again: p.Again, Insecure: p.Insecure}
	if p.Fill != fillPush {
		q.Source = p.Source
	}
	if p.Fill == fillImport {
		for _, tag := range words(p.Tags) {
			q.Tags = append(q.Tags, meta.Tag(tag))
		}
	}
	switch {
	case p.Fill != fillPush && p.Source == "":
		p.Error = "Enter the source repository, for example quay.io/team/app."
	case p.Fill == fillImport && len(q.Tags) == 0:
		p.Error = "Enter the tags, for example 17.2."
	case p.Fill == fillMirror && len(words(p.Tags)) > 0:
		p.Error = "This option takes no tags. Clear the Tags field, or choose to import selected tags."
	}
	if p.Error != "" {
		return pr.showNewRepository(p)
	}
	err := pr.apiClient().CreateStream(pr.r.Context(), repo, q)
	if m, is := reasonOf(err); is {
		p.formError = m
		return pr.showNewRepository(p)
	}
	if err != nil {
		return err
	}
	if p.Fill == fillPush {
		p.Waits = true
		return pr.showNewRepository(p)
	}
	team, name, _ := strings.Cut(string(repo), "/")
	return pr.redirectWithResult(imagesRoot, formResult{Sign: "ok", Title: string(repo) + " was created.", Lines: []string{
		"The cluster imports its images now.",
		"If they do not appear, check the import status: " + plain.Command("oc", "describe", "-n", team, "imagestream/"+name),
	}})
}

// importInto starts to import the tags of another repository.
func (pr *pageRequest) importInto(p newRepositoryPage, repo meta.RepoName) error {
	q := api.ImportRequest{Source: p.Source, Repository: repo}
	q.Filter.Tags = words(p.Tags)
	err := pr.startJob("Import "+p.Source, breadcrumb{"Images", imagesRoot}, importJob(q))
	if m, is := reasonOf(err); is {
		p.formError = m
		return pr.showNewRepository(p)
	}
	return err
}

// addMirror adds a mirror of the source repository to its Upstream object.
func (pr *pageRequest) addMirror(p newRepositoryPage) error {
	registry, repo, _ := strings.Cut(p.Source, "/")
	if repo == "" || !strings.ContainsAny(registry, ".:") {
		p.Error = "Enter the repository with its registry, for example quay.io/team/app."
		return pr.showNewRepository(p)
	}
	all, err := pr.upstreamObjects()
	if err != nil {
		return err
	}
	o := all[registry] // empty if the upstream does not exist yet
	o.APIVersion = "skerry.dev/v1"
	o.Kind = resource.UpstreamKind
	o.Name = registry
	o.Spec.Mirror = append(o.Spec.Mirror, resource.UpstreamMirror{
		Repository: repo, Tags: words(p.Tags),
	})
	doc, err := json.Marshal(o)
	if err != nil {
		return err
	}
	a, err := pr.apiClient().ApplyObject(pr.r.Context(), api.ApplyRequest{Document: string(doc)})
	if m, is := reasonOf(err); is {
		p.formError = m
		return pr.showNewRepository(p)
	}
	if err != nil {
		return err
	}
	title := p.Source + " is now mirrored. Its images are imported within a few minutes."
	return pr.redirectWithResult(upstreamsRoot, appliedResult(title, a))
}
