package console

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/images/catalog"
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/meta"
)

// The views of a repository, as the query parameter view names them.
const (
	viewTags     = "" // also the fallback for an unknown view
	viewUntagged = "untagged"
	viewDeleted  = "deleted"

	viewProtected = "protected"
)

// A repositoryPage lists the tags of a repository, its untagged images, its deleted images or its tag rules.
type repositoryPage struct {
	api.Repository
	Crumbs      []breadcrumb
	Label       *label
	View        string
	Query, Sort string
	Error       string // why Query is invalid
	Images      []api.TaggedImage
	Found       []api.TaggedImage // the images whose digest matches the search
	Matching    string            // the label that selects all matching tags; "" if they fit on one page
	First, Next string            // as in [imagesPage]
	Anonymous   bool
	MayDelete   bool
	MayPush     bool
	Manages     bool        // the reader manages the team
	Make        string      // makePublic, makePrivate or ""
	Deleted     deletedList // only for users who may restore images
	Admin       bool
	Rules       []meta.TagRule // the rules that protect tags, only for the locks beside them
	Applying    *rulesView     // nil unless the reader works in the team
	Access      []api.Access   // nil unless the reader administers the repository
	AccessNotes []string

	Signed   map[digest.Digest]string
	Commands []*shellCommand // for each of Images, the command that pulls it
	Folded   bool            // the tags of signatures are left out
	Cached   bool
	Scan     *scanView // nil while scans are off
}

// A breadcrumb is one link in the breadcrumbs of a page.
type breadcrumb struct{ Text, Path string }

func breadcrumbsOf(repo meta.RepoName) []breadcrumb {
	space := repo.Namespace()
	all := []breadcrumb{{"Images", imagesRoot}}
	if string(repo) != space {
		all = append(all, breadcrumb{space, imagesRoot + space + "/"})
		return append(all, breadcrumb{string(repo)[len(space)+1:], imagesRoot + string(repo)})
	}
	return append(all, breadcrumb{space, imagesRoot + space})
}

func (pr *pageRequest) repository(repo meta.RepoName) (err error) {
	q := pr.r.URL.Query()
	p := repositoryPage{
		Crumbs: breadcrumbsOf(repo), View: q.Get("view"), Query: pr.searchTerm(q.Get("q")),
		Sort:      order(q.Get("sort"), api.ByPushed),
		Anonymous: pr.anonymous(), Manages: pr.manages(repo.Namespace()), Admin: pr.viewer.Admin,
	}
	if p.MayDelete, err = pr.allowed(auth.Delete, repo); err != nil {
		return err
	}
	if p.MayPush, err = pr.allowed(auth.Pull|auth.Push, repo); err != nil {
		return err
	}
	if err := pr.listRepository(&p, repo); err != nil {
		return err
	}
	if p.Rules, err = pr.rulesOf(repo); err != nil {
		return err
	}
	if pr.worksIn(repo.Namespace()) {
		if p.Applying, err = pr.rules(api.RulesQuery{Namespace: repo.Namespace(), Repository: repo}); err != nil {
			return err
		}
		if p.ShowsRules() {
			pr.addForecast(p.Applying, forecastTime, false)
		}
	}
	_, p.Cached = pr.UpstreamOf(repo)
	audience, err := pr.Authority.Audience(string(repo))
	if err != nil {
		return err
	}
	p.Label = audienceLabel(audience)
	if p.Make, err = pr.audienceAction(repo, audience); err != nil {
		return err
	}
	if err := pr.addAccess(&p); err != nil {
		return err
	}
	return pr.show(200, "repository.html", string(repo), "images", p)
}

// ShowsRules reports whether the page has the rules. Below the tags, it omits them during a search, which reloads the
// page at each key.
func (p repositoryPage) ShowsRules() bool {
	if p.View == viewProtected {
		return true
	}
	exist := p.Applying != nil && len(p.Applying.Policies)+len(p.Applying.TagRules) > 0
	return exist && p.View == viewTags && p.Query == ""
}

// listRepository reads the rows for the page's view. If all images of the repository were deleted, it switches to the
// view of deleted images.
func (pr *pageRequest) listRepository(p *repositoryPage, repo meta.RepoName) (err error) {
	p.Repository, err = pr.usage(repo)
	gone := meta.Absent(err) && p.MayPush
	if err != nil && !gone {
		return err
	}
	if !gone && p.View == viewProtected && pr.worksIn(repo.Namespace()) {
		return nil
	}
	if !gone && (p.View != viewDeleted || !p.MayPush) {
		return pr.listImages(p)
	}
	p.View, p.Name = viewDeleted, repo
	if p.Deleted, err = pr.deletedList(repo); err == nil && gone && p.Deleted.Count == 0 {
		err = meta.ErrNotFound
	}
	return err
}

// listImages reads one page of tags, or of untagged images.
func (pr *pageRequest) listImages(p *repositoryPage) error {
	if p.View != viewUntagged {
		p.View = viewTags
	}
	filter := api.Filter{Sort: api.Order(p.Sort), Limit: rowsMax, Continue: pr.r.URL.Query().Get("after")}
	if p.Query != "" && p.View == viewTags {
		if err := pr.searchRepository(p); err != nil || p.Error != "" {
			return err
		}
		filter.Match, filter.Search = p.Query, true
	}

	q := api.TagsQuery{Filter: filter, Repository: p.Name, Untagged: p.View == viewUntagged}
	q.HideAttached = p.View == viewTags && p.Query == ""
	tags, err := pr.Catalog.Tags(pr.r.Context(), pr.viewer, q)
	if err == nil && q.HideAttached && len(tags.Items) == 0 { // a repository can have only signatures
		q.HideAttached = false
		tags, err = pr.Catalog.Tags(pr.r.Context(), pr.viewer, q)
	}
	if err := cmp.Or(err, pr.checkPage(len(tags.Items))); err != nil {
		return err
	}
	p.Images, p.Folded = tags.Items, q.HideAttached && int64(len(tags.Items)) < p.Tags
	if p.Signed, err = pr.Catalog.Signed(pr.r.Context(), pr.viewer, p.Images); err != nil {
		return err
	}
	p.Scan = pr.scansOfList(p.Images)
	for _, i := range p.Images {
		p.Commands = append(p.Commands, pr.pullCommand(i))
	}
	if p.First, p.Next = pages(pr.r.URL, tags.Continue); filter.Match == "" || !p.MayDelete || p.First+p.Next == "" {
		return nil
	}
	all, more, err := pr.Catalog.TagNames(pr.r.Context(), pr.viewer, p.Name, filter.Match, matchingMax)
	p.Matching = "All " + strconv.Itoa(len(all)) + " that match"
	if more {
		p.Matching = "The first " + strconv.Itoa(len(all)) + " that match"
	}
	return err
}

// searchRepository reduces a pasted name to its tag, and finds the images with its digest.
func (pr *pageRequest) searchRepository(p *repositoryPage) (err error) {
	search := api.ParseImageSearch(p.Query)
	if search.Covers(p.Name) {
		p.Query = cmp.Or(search.Tag, p.Query)
		if search.Hash != "" {
			p.Found, _, err = pr.Catalog.Find(pr.r.Context(), pr.viewer, string(p.Name), "@"+search.Hash, foundMax)
		}
	}

	if _, invalid := naming.TagSearch(p.Query); invalid != nil {
		p.Error = inWords(invalid)
	}
	return err
}

// FirstCommand returns the command for the first image that can be pulled and is no build cache, or nil.
func (p repositoryPage) FirstCommand() *shellCommand {
	for at, command := range p.Commands {
		if command != nil && !catalog.IsBuildCache(p.Images[at]) {
			return command
		}
	}
	return nil
}

// pullCommand returns the usual command that pulls an image of a list, or nil if the image is denied.
func (pr *pageRequest) pullCommand(i api.TaggedImage) *shellCommand {
	if i.Denied != "" {
		return nil
	}
	name := string(i.Repository) + ":" + string(i.Tag)
	if i.Tag == "" {
		name = string(i.Repository) + "@" + i.Digest.String()
	}
	image := api.Image{Repository: i.Repository, Tag: i.Tag, Digest: i.Digest, Type: i.Type, Kind: i.Kind}
	return &shellCommand{"the pull command for " + name, pr.pullCommands(image, name)[0].Text}
}

// usage returns the counts and sizes of a repository. It returns [meta.ErrNotFound] if the repository has no image.
func (pr *pageRequest) usage(repo meta.RepoName) (r api.Repository, err error) {
	// If the repository exists, it sorts before all repositories below its name.
	own, err := pr.Catalog.Repositories(pr.r.Context(), pr.viewer, api.RepositoriesQuery{
		Limit: 1, Within: string(repo),
	})
	if err != nil {
		return r, err
	}
	if len(own.Items) == 0 || own.Items[0].Name != repo {
		return r, meta.ErrNotFound
	}
	return own.Items[0], nil
}

// imagesForm handles a form about images. The path has the form NAME/-/ACTION.
func (pr *pageRequest) imagesForm(rest string) error {
	if rest == "-/new" {
		return pr.newRepository()
	}
	name, action, _ := strings.Cut(rest, "/-/")
	p, err := parsePlace(name)
	if err != nil {
		return err
	}
	if p.repo == "" {
		return errMethod
	}
	switch action {
	case "delete":
		return pr.deleteChosen(p.repo)
	case "delete-repository":
		return pr.deleteRepository(p.repo)
	case "protect", "unprotect":
		return pr.changeProtection(p.repo, action)
	case makePublic, makePrivate:
		return pr.changeRepositoryAudience(p.repo, action)
	case "undo":
		return pr.undo(p.repo)
	case "point":
		return pr.pointTag(p.repo)
	case "copy":
		if p.reference != "" {
			return pr.copyImage(p)
		}
	}
	return errMethod
}

// imagesConfirmation shows the confirmation page for an action on images.
func (pr *pageRequest) imagesConfirmation(name, action string) error {
	p, err := parsePlace(name)
	switch {
	case err != nil:
		return err
	case p.repo == "":
	case action == "preview":
		return pr.previewNextRun(api.RulesQuery{Namespace: p.repo.Namespace(), Repository: p.repo})
	case action == "delete":
		return pr.confirmDeleteMatching(p.repo)
	case action == "delete-repository":
		return pr.deleteRepository(p.repo)
	case action == makePublic, action == makePrivate:
		return pr.changeRepositoryAudience(p.repo, action)
	case action == "copy" && p.reference != "":
		return pr.copyImage(p)
	}
	return meta.ErrNotFound
}
