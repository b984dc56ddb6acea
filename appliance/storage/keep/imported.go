package keep

import (
	"context"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/record"
)

// ImportedKind is the kind of the records of images that a user has imported. The namespace is the repository, the name
// is the digest, and the content is the tag that the image was imported with, or empty if its digest was named.
//
// The record of a manifest also names the actor who brought it first. That is enough for images from bundles, and for
// images that earlier versions imported. It is not enough for an image that a cache had before a user imported it.
const ImportedKind record.Kind[record.Text] = "ImportedImage"

// IsImportActor reports whether the actor of a change is a bundle, or an import that a user asked for.
func IsImportActor(actor string) bool {
	came := meta.ProvenanceOf(actor)
	requested := came.Imported() && !came.Automatic()
	return requested || came.Loaded() || came.Privileged()
}

// importedImages knows the images that users have imported, or loaded from bundles.
type importedImages struct {
	db   *meta.DB
	tags map[image]string
}

func (l *List) readImports(q Query) (importedImages, error) {
	db := l.Mirrors.Meta.DB
	list := func() ([]meta.Resource, error) { return ImportedKind.List(db) }
	if q.repo != "" {
		list = func() ([]meta.Resource, error) { return db.ResourcesIn(string(ImportedKind), string(q.repo)) }
	}

	stored, err := list()
	all := importedImages{db, make(map[image]string, len(stored))}
	for _, r := range stored {
		all.tags[image{meta.RepoName(r.Namespace), digest.Digest(r.Name)}] = string(r.Doc)
	}
	return all, err
}

// imports is the source of all imported images.
func (l *List) imports(q Query) Guard {
	return func(context.Context) (meta.InUse, error) { return l.readImports(q) }
}

// pins is the source of the images that were imported by their digests. Other revisions of a tag are subject to the
// rules for tags.
func (l *List) pins(q Query) (func(meta.Loose) bool, error) {
	all, err := l.readImports(q)
	return func(m meta.Loose) bool {
		tag, recorded := all.tags[image{m.Repo, m.Digest}]
		return recorded && tag == "" || !recorded && m.Alone && IsImportActor(m.Actor)
	}, err
}

// Manifest implements [meta.InUse].
func (all importedImages) Manifest(repo meta.RepoName, d digest.Digest) bool {
	if _, recorded := all.tags[image{repo, d}]; recorded {
		return true
	}
	m, _, err := all.db.StatManifest(repo, d)
	if err != nil {
		return !meta.Absent(err) // an unreadable image may be an import (I15)
	}
	return IsImportActor(m.Actor)
}

// Tag implements [meta.InUse].
func (importedImages) Tag(meta.RepoName, meta.Tag) bool { return false }
