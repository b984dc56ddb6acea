package console

import (
	"cmp"
	"encoding/json"
	"net/http"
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
	mistake

	Crumbs                         []crumb
	Teams                          []option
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
func (p newRepositoryPage) Push(host string) []command {
	if _, err := meta.ParseRepoName(cmp.Or(p.Team, "team") + "/" + cmp.Or(p.Name, "name")); err != nil {
		p.Team, p.Name = "", ""
	}
	image := plain.Command(host + "/" + p.Repository() + ":TAG")
	return []command{
		{"Push with podman", "podman push IMAGE " + image},
		{"Push with docker", "docker tag IMAGE " + image + " && docker push " + image},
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
func (p newRepositoryPage) Fills() []radio {
	empty := radio{fillPush, "Empty", "It waits for the first push", p.Fill == fillPush}
	if p.Cluster {
		return []radio{
			empty,
			{
				fillMirror, "Import the current tags of a remote repository",
				"Once, and at most 50 tags. The cluster does not look for new tags.", p.Fill == fillMirror,
			},
			{fillImport, "Import selected tags of a remote repository", "Once or periodically", p.Fill == fillImport},
		}
	}
	return []radio{
		empty,
		{fillImport, "Import tags of a remote repository", "Once", p.Fill == fillImport},
		{
			fillMirror, "Mirror a remote repository",
			"New tags are imported every hour. The repository keeps its upstream name, for example quay.io/team/app.",
			p.Fill == fillMirror,
		},
	}
}

// A radio is a radio button with a description.
type radio struct {
	Value, Name, About string
	Chosen             bool
}

// newRepository shows the form for a new repository, or handles it.
func (v *visit) newRepository() error {
	if v.anonymous() {
		return api.ErrUnauthorized
	}
	q := v.r.PostForm
	if v.r.Method != http.MethodPost {
		q = v.r.URL.Query()
	}
	p := newRepositoryPage{
		Crumbs: []crumb{{"Images", imagesRoot}, {"New repository", newRepositoryPath}}, Admin: v.viewer.Admin,
		Team: q.Get("team"), Name: strings.TrimSpace(q.Get("name")), Fill: q.Get("fill"),
		Source: strings.TrimSpace(q.Get("source")), Tags: q.Get("tags"), Again: q.Has("again"), Insecure: q.Has("insecure"),
	}
	streams, err := v.Operator.Streams(v.r.Context())
	p.Cluster = err == nil && streams.Kept // Streams fails if there is no Kubernetes cluster
	if !p.MayFill() || p.Fill == "" {
		p.Fill = fillPush
	}
	spaces, err := v.Catalog.Namespaces(v.r.Context(), v.viewer)
	if err != nil {
		return err
	}
	teams := v.pushTeams(spaces)
	if p.Team != "" && !slices.Contains(teams, p.Team) && v.manages(p.Team) {
		teams = append(teams, p.Team) // the team has no image yet
	}
	if len(teams) == 0 && !p.Admin {
		return api.ErrForbidden
	}
	for _, name := range teams {
		p.Teams = append(p.Teams, option{name, name, name == p.Team})
	}
	if p.Team == "" && len(teams) > 0 {
		p.Team = teams[0]
	}
	if v.r.Method == http.MethodPost {
		return v.fill(p)
	}
	return v.showNewRepository(p)
}

func (v *visit) showNewRepository(p newRepositoryPage) error {
	return v.show(p.status(), "newrepository.html", "New repository", "images", p)
}

// pushTeams returns the teams to which the reader may push. For a Kubernetes user it returns all of spaces, to avoid
// one request to the Kubernetes cluster for each team.
func (v *visit) pushTeams(spaces []catalog.Namespace) (names []string) {
	for _, s := range spaces {
		if !v.anonymous() && (v.who.Has("system:image-pusher", s.Name) || v.who.Method == auth.MethodKubernetes) {
			names = append(names, s.Name)
		}
	}
	return names
}

// fill fills the new repository, or shows the commands to push to it.
func (v *visit) fill(p newRepositoryPage) error {
	if p.Fill == fillMirror && !p.Cluster {
		return v.follow(p)
	}
	repo, err := meta.ParseRepoName(p.Repository())
	if err != nil || p.Name == "" || repo.Namespace() != p.Team {
		p.Error = "This name is invalid."
		return v.showNewRepository(p)
	}
	may, err := v.allowed(auth.Pull|auth.Push, repo)
	switch {
	case err != nil:
		return err
	case !may:
		p.mistake = mistake{"You cannot push to " + string(repo) + ".", http.StatusForbidden}
	case p.Cluster:
		return v.createStream(p, repo)
	case p.Fill == fillImport:
		return v.importInto(p, repo)
	default:
		p.Waits = true
	}
	return v.showNewRepository(p)
}

// createStream creates the repository as an image stream in the Kubernetes cluster, which then imports the images.
func (v *visit) createStream(p newRepositoryPage, repo meta.RepoName) error {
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
		return v.showNewRepository(p)
	}
	err := v.control().CreateStream(v.r.Context(), repo, q)
	if m, is := reasonOf(err); is {
		p.mistake = m
		return v.showNewRepository(p)
	}
	if err != nil {
		return err
	}
	if p.Fill == fillPush {
		p.Waits = true
		return v.showNewRepository(p)
	}
	team, name, _ := strings.Cut(string(repo), "/")
	return v.done(imagesRoot, result{Sign: "ok", Title: string(repo) + " was created.", Lines: []string{
		"The cluster imports its images now.",
		"If they do not appear, check the import status: " + plain.Command("oc", "describe", "-n", team, "imagestream/"+name),
	}})
}

// importInto starts to import the tags of another repository.
func (v *visit) importInto(p newRepositoryPage, repo meta.RepoName) error {
	q := api.ImportRequest{Source: p.Source, Repository: repo}
	q.Filter.Tags = words(p.Tags)
	err := v.start("Import "+p.Source, crumb{"Images", imagesRoot}, importJob(q))
	if m, is := reasonOf(err); is {
		p.mistake = m
		return v.showNewRepository(p)
	}
	return err
}

// follow adds a mirror of the source repository to its Upstream object.
func (v *visit) follow(p newRepositoryPage) error {
	registry, repo, _ := strings.Cut(p.Source, "/")
	if repo == "" || !strings.ContainsAny(registry, ".:") {
		p.Error = "Enter the repository with its registry, for example quay.io/team/app."
		return v.showNewRepository(p)
	}
	all, err := v.upstreamObjects()
	if err != nil {
		return err
	}
	o := all[registry] // empty if the upstream does not exist yet
	o.APIVersion = "skerry.dev/v1"
	o.Kind = resource.UpstreamKind
	o.Name = registry
	o.Spec.Mirror = append(o.Spec.Mirror, resource.UpstreamMirror{
		Repository: repo, TagFilter: resource.TagFilter{Tags: words(p.Tags)},
	})
	doc, err := json.Marshal(o)
	if err != nil {
		return err
	}
	a, err := v.control().ApplyObject(v.r.Context(), api.ApplyRequest{Document: string(doc)})
	if m, is := reasonOf(err); is {
		p.mistake = m
		return v.showNewRepository(p)
	}
	if err != nil {
		return err
	}
	title := p.Source + " is now mirrored. Its images are imported within a few minutes."
	return v.done(upstreamsRoot, result{Sign: "ok", Title: title, Lines: a.Warnings})
}
