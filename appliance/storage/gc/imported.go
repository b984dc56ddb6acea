package gc

import (
	"context"
	"errors"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/storage/keep"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/record"
)

// KeepImported records that a user has imported an image. Then neither the pruner nor an eviction removes it.
func (g *Collector) KeepImported(ctx context.Context, repo meta.RepoName, tag meta.Tag, d digest.Digest) error {
	if err := keep.Unretire(ctx, g.Meta, repo, d); err != nil { // an import does not push an image that is here
		return err
	}

	was, err := keep.ImportedKind.Get(g.Meta.DB, string(repo), d.String())
	if err == nil && (len(was) == 0 || string(was) == string(tag)) {
		return nil
	}
	if err == nil || errors.Is(err, meta.ErrNotFound) {
		err = keep.ImportedKind.Put(ctx, g.Meta, string(repo), d.String(), record.Text(tag))
	}
	return err
}

// MoveImported calls move, and lets the records of a repository follow it. They are copied first, so that no crash
// leaves a moved image without its record. They are copied again, because forgetImported may have run in between.
func (g *Collector) MoveImported(ctx context.Context, from, to meta.RepoName, move func() error) error {
	stored, err := g.Meta.ResourcesIn(string(keep.ImportedKind), string(from))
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

// forgetImported removes the records of images that were deleted and can no longer be undeleted.
func (g *Collector) forgetImported(ctx context.Context) error {
	stored, err := keep.ImportedKind.List(g.Meta.DB)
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
		if err := keep.ImportedKind.Delete(ctx, g.Meta, r.Namespace, r.Name); err != nil {
			return err
		}
	}
	return nil
}
