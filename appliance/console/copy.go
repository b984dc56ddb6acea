package console

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/meta"
)

// copyImage asks for a new name, and copies the image to that name.
func (v *visit) copyImage(p place) error {
	if sees, err := v.viewer.MayPull(v.r.Context(), p.repo); err != nil || !sees {
		return errors.Join(err, meta.ErrNotFound)
	}
	source := p.name()
	q := question{
		Crumbs: append(crumbsOf(p.repo), crumb{"Copy", v.r.URL.Path}), Title: "Copy " + source,
		Lines: []string{"The copy is the same image, and needs no additional space."},
		Label: "New name",
		Hint:  "A tag, such as stable, or a repository and tag, such as " + p.repo.Namespace() + "/other:stable",
		Typed: strings.TrimSpace(v.r.PostForm.Get("typed")), Button: "Copy image", Back: imagesRoot + source,
	}
	if v.r.Method != http.MethodPost {
		return v.ask("images", q)
	}
	target := strings.TrimPrefix(q.Typed, v.at.Host+"/")
	if !strings.ContainsAny(target, "/:") {
		target = string(p.repo) + ":" + target
	}
	made, err := v.control().CopyImage(v.r.Context(), api.CopyRequest{Source: source, Target: target})
	if err != nil {
		return v.askAgain("images", q, err)
	}
	return v.redirectAfterTagging(made, imagesRoot+string(made.Repository)+":"+string(made.Tag))
}

// redirectAfterTagging redirects to the page to, with a result that names the image to which the tag now points.
func (v *visit) redirectAfterTagging(i api.CopiedImage, to string) error {
	title := fmt.Sprintf("%s:%s points to %s now.", i.Repository, i.Tag, human.Digest(i.Digest))
	r := result{Sign: "ok", Title: title}
	if i.Was != "" && i.Was != i.Digest {
		r.Lines = []string{"Previously, it pointed to " + human.Digest(i.Was) + "."}
	}
	for _, why := range i.Lacking {
		r.Sign = "warn"
		r.Lines = append(r.Lines, "Left out: "+why)
	}
	r.Lines = append(r.Lines, i.Notes...)
	return v.done(to, r)
}

// pointTag points a tag back to an image from its history.
func (v *visit) pointTag(repo meta.RepoName) error {
	tag, err := meta.ParseTag(v.r.PostForm.Get("tag"))
	d := digest.Digest(v.r.PostForm.Get("digest"))
	if err != nil || d.Validate() != nil {
		return errForm
	}
	if sees, err := v.viewer.MayPull(v.r.Context(), repo); err != nil || !sees {
		return errors.Join(err, meta.ErrNotFound)
	}
	source := string(repo) + "@" + d.String()
	name := string(repo) + ":" + string(tag)
	made, err := v.control().CopyImage(v.r.Context(), api.CopyRequest{Source: source, Target: name})
	var refused *api.Failure
	if errors.As(err, &refused) && refused.Code == http.StatusNotFound {
		if err := v.permitted(auth.Push, repo); err != nil {
			return err
		}
		return v.done(imagesRoot+name, result{
			Sign: "warn", Title: "The image " + human.Digest(d) + " was deleted.",
			Lines: []string{"If the repository still lists it under Deleted, restore it first."},
		})
	}
	if err != nil {
		return err
	}
	return v.redirectAfterTagging(made, imagesRoot+name)
}

// name returns the reference of an image, as clients write it.
func (p place) name() string {
	if strings.Contains(p.reference, ":") {
		return string(p.repo) + "@" + p.reference
	}
	return string(p.repo) + ":" + p.reference
}
