package gc

import (
	"context"
	"errors"
	"strings"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/storage/keep"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/record"
)

// heldKind is the kind of the records of images that a user has imported. The namespace is the repository, the name is
// the digest, and the content is the tag that the image was imported with, or empty if its digest was named.
//
// The record of a manifest also names the actor who brought it first. That is enough for images from bundles, and for
// images that earlier versions imported. It is not enough for an image that a cache had before a user imported it.
const heldKind record.Kind[record.Text] = "ImportedImage"

// Imported knows the images that users have imported, or loaded from bundles.
type Imported struct {
	gc  *Collector
	all map[string]string // tags, by repository@digest
}

var _ meta.InUse = Imported{}

// KeepImported records that a user has imported an image. Then neither the pruner nor an eviction removes it.
func (g *Collector) KeepImported(ctx context.Context, repo meta.RepoName, tag meta.Tag, d digest.Digest) error {
	if err := keep.Unretire(ctx, g.Meta, repo, d); err != nil { // an import does not push an image that is here
		return err
	}

	was, err := heldKind.Get(g.Meta.DB, string(repo), d.String())
	if err == nil && (len(was) == 0 || string(was) == string(tag)) {
		return nil
	}
	if err == nil || errors.Is(err, meta.ErrNotFound) {
		err = heldKind.Put(ctx, g.Meta, string(repo), d.String(), record.Text(tag))
	}
	return err
}

// MoveImported calls move, and lets the records of a repository follow it. They are copied first, so that no crash
// leaves a moved image without its record. They are copied again, because forgetImported may have run in between.
func (g *Collector) MoveImported(ctx context.Context, from, to meta.RepoName, move func() error) error {
	stored, err := g.Meta.ResourcesIn(string(heldKind), string(from))
	if err != nil {
		return err
	}
	copyAll := func() error {
		for _, r := range stored {
			if err := g.KeepImported(ctx, to, meta.Tag(r.Doc), digest.Digest(r.Name)); err != nil {
				return err
			}
		}
		return nil
	}
	if err := copyAll(); err != nil {
		return err
	}
	if err := move(); err != nil {
		return err
	}
	return copyAll()
}

// IsImportActor reports whether the actor of a change is a bundle, or an import that a user asked for.
func IsImportActor(actor string) bool {
	_, why, _ := strings.Cut(actor, ": ")
	return why == auth.ActorImport || auth.Loaded(why)
}

// Imported returns the images that users have imported until now.
func (g *Collector) Imported() (Imported, error) {
	stored, err := heldKind.List(g.Meta.DB)
	h := Imported{g, make(map[string]string, len(stored))}
	for _, r := range stored {
		h.all[r.Namespace+"@"+r.Name] = string(r.Doc)
	}
	return h, err
}

// loose reports whether the pruner must keep a manifest that no tag names, because it was imported by its digest.
// Other revisions of a tag are subject to the rules for tags.
func (h Imported) loose(m meta.Loose) bool {
	tag, is := h.all[string(m.Repo)+"@"+m.Digest.String()]
	return is && tag == "" || !is && m.Alone && IsImportActor(m.Actor)
}

// Manifest implements [meta.InUse].
func (h Imported) Manifest(repo meta.RepoName, d digest.Digest) bool {
	if _, is := h.all[string(repo)+"@"+d.String()]; is {
		return true
	}
	m, _, err := h.gc.Meta.StatManifest(repo, d)
	if err != nil {
		return !meta.Absent(err) // an unreadable image may be an import (I15)
	}
	return IsImportActor(m.Actor)
}

// Tag implements [meta.InUse].
func (Imported) Tag(meta.RepoName, meta.Tag) bool { return false }

// forgetImported removes the records of images that were deleted and can no longer be undeleted.
func (g *Collector) forgetImported(ctx context.Context) error {
	stored, err := heldKind.List(g.Meta.DB)
	if err != nil {
		return err
	}
	for _, r := range stored {
		repo := meta.RepoName(r.Namespace)
		d := digest.Digest(r.Name)
		if _, _, err := g.Meta.StatManifest(repo, d); !meta.Absent(err) {
			continue
		}
		_, err := g.Meta.DeletedManifest(repo, d)
		if err == nil {
			continue
		}
		if !meta.Absent(err) {
			return err
		}
		if err := heldKind.Delete(ctx, g.Meta, r.Namespace, r.Name); err != nil {
			return err
		}
	}
	return nil
}
