package console

import (
	"strconv"
	"strings"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/images/catalog"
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
	Crumbs      []crumb
	Label       *label
	View        string
	Query, Sort string
	Images      []api.TaggedImage
	Matching    string // the label that selects all matching tags; "" if they fit on one page
	First, Next string // as in [imagesPage]
	Anonymous   bool
	MayDelete   bool
	MayPush     bool
	Manages     bool        // the reader manages the team
	Deleted     deletedList // only for users who may restore images
	Admin       bool
	Rules       []meta.TagRule // the rules that protect tags; only administrators see the list

	Signed   map[digest.Digest]string
	Commands []command // for each of Images, the command that pulls it
	Folded   bool      // the tags of signatures are left out
	Cached   bool
	Scan     *scanView // nil while scans are off
}

// A crumb is one link in the breadcrumbs of a page.
type crumb struct{ Text, Path string }

func crumbsOf(repo meta.RepoName) []crumb {
	space := repo.Namespace()
	all := []crumb{{"Images", imagesRoot}}
	if string(repo) != space {
		all = append(all, crumb{space, imagesRoot + space + "/"})
		return append(all, crumb{string(repo)[len(space)+1:], imagesRoot + string(repo)})
	}
	return append(all, crumb{space, imagesRoot + space})
}

func (v *visit) repository(repo meta.RepoName) (err error) {
	q := v.r.URL.Query()
	p := repositoryPage{
		Crumbs: crumbsOf(repo), View: q.Get("view"), Query: v.searched(q.Get("q")), Sort: order(q.Get("sort"), api.ByPushed),
		Anonymous: v.anonymous(), Manages: v.manages(repo.Namespace()), Admin: v.viewer.Admin,
	}
	if p.MayDelete, err = v.allowed(auth.Delete, repo); err != nil {
		return err
	}
	if p.MayPush, err = v.allowed(auth.Pull|auth.Push, repo); err != nil {
		return err
	}
	if err := v.listRepository(&p, repo); err != nil {
		return err
	}
	if p.Rules, err = v.rulesOf(repo); err != nil {
		return err
	}
	_, p.Cached = v.UpstreamOf(repo)
	audience, err := v.Authority.Audience(string(repo))
	if err != nil {
		return err
	}
	p.Label = audienceLabel(audience)
	return v.show(200, "repository.html", string(repo), "images", p)
}

// listRepository reads the rows for the page's view. If all images of the repository were deleted, it switches to the
// view of deleted images.
func (v *visit) listRepository(p *repositoryPage, repo meta.RepoName) (err error) {
	p.Repository, err = v.usage(repo)
	gone := meta.Absent(err) && p.MayPush
	if err != nil && !gone {
		return err
	}
	if !gone && p.View == viewProtected && p.Admin {
		return nil
	}
	if !gone && (p.View != viewDeleted || !p.MayPush) {
		return v.listImages(p)
	}
	p.View, p.Name = viewDeleted, repo
	if p.Deleted, err = v.deletedList(repo); err == nil && gone && p.Deleted.Count == 0 {
		err = meta.ErrNotFound
	}
	return err
}

// listImages reads one page of tags, or of untagged images.
func (v *visit) listImages(p *repositoryPage) error {
	if p.View != viewUntagged {
		p.View = viewTags
	}
	filter := api.Filter{Sort: api.Order(p.Sort), Limit: rowsMax, Continue: v.r.URL.Query().Get("after")}
	if p.Query != "" && p.View == viewTags {
		filter.Match = catalog.Containing(p.Query)
	}
	q := api.TagsQuery{Filter: filter, Repository: p.Name, Untagged: p.View == viewUntagged}
	q.HideAttached = p.View == viewTags && p.Query == ""
	tags, err := v.Catalog.Tags(v.r.Context(), v.viewer, q)
	if err == nil && q.HideAttached && len(tags.Items) == 0 { // a repository can have only signatures
		q.HideAttached = false
		tags, err = v.Catalog.Tags(v.r.Context(), v.viewer, q)
	}
	if err != nil {
		return err
	}
	p.Images, p.Folded = tags.Items, q.HideAttached && int64(len(tags.Items)) < p.Tags
	if p.Signed, err = v.Catalog.Signed(v.r.Context(), v.viewer, p.Images); err != nil {
		return err
	}
	p.Scan = v.scansOfList(p.Images)
	for _, i := range p.Images {
		p.Commands = append(p.Commands, v.pullCommand(i))
	}
	if p.First, p.Next = pages(v.r.URL, tags.Continue); filter.Match == "" || !p.MayDelete || p.First+p.Next == "" {
		return nil
	}
	all, more, err := v.Catalog.TagNames(v.r.Context(), v.viewer, p.Name, filter.Match, matchingMax)
	p.Matching = "All " + strconv.Itoa(len(all)) + " that match"
	if more {
		p.Matching = "The first " + strconv.Itoa(len(all)) + " that match"
	}
	return err
}

// pullCommand returns the usual command that pulls an image of a list.
func (v *visit) pullCommand(i api.TaggedImage) command {
	name := string(i.Repository) + ":" + string(i.Tag)
	if i.Tag == "" {
		name = string(i.Repository) + "@" + i.Digest.String()
	}
	image := api.Image{Repository: i.Repository, Tag: i.Tag, Digest: i.Digest, Type: i.Type, Kind: i.Kind}
	return command{"the pull command for " + name, v.pulls(image, name)[0].Text}
}

// usage returns the counts and sizes of a repository. It returns [meta.ErrNotFound] if the repository has no image.
func (v *visit) usage(repo meta.RepoName) (r api.Repository, err error) {
	// If the repository exists, it sorts before all repositories below its name.
	own, err := v.Catalog.Repositories(v.r.Context(), v.viewer, api.RepositoriesQuery{
		Filter: api.Filter{Limit: 1}, Within: string(repo),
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
func (v *visit) imagesForm(rest string) error {
	if rest == "-/new" {
		return v.newRepository()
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
		return v.deleteChosen(p.repo)
	case "delete-repository":
		return v.deleteRepository(p.repo)
	case "protect":
		return v.protect(p.repo)
	case "unprotect":
		return v.unprotect(p.repo)
	case "undo":
		return v.undo(p.repo)
	case "point":
		return v.pointTag(p.repo)
	case "copy":
		if p.reference != "" {
			return v.copyImage(p)
		}
	}
	return errMethod
}

// imagesQuestion shows the confirmation page for an action on images.
func (v *visit) imagesQuestion(name, action string) error {
	p, err := parsePlace(name)
	switch {
	case err != nil:
		return err
	case p.repo == "":
	case action == "delete":
		return v.askMatching(p.repo)
	case action == "delete-repository":
		return v.deleteRepository(p.repo)
	case action == "copy" && p.reference != "":
		return v.copyImage(p)
	}
	return meta.ErrNotFound
}
