package keep

import (
	"context"
	"fmt"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/record"
)

// heldKind has the tags that wait for the gate to admit their next images. The namespace is the repository, and the
// name is the tag. A record counts until its tag changes.
const heldKind record.Kind[HeldTag] = "HeldTag"

// A HeldTag has the present and the next image of a tag.
type HeldTag struct {
	Present digest.Digest `json:"present"`
	Next    digest.Digest `json:"next"`
}

// NextImage keeps the next image of a tag, which has no tag yet. Otherwise it would be downloaded and scanned again
// after each run of the pruner. If the record is new, NextImage also deletes those that no longer count.
func NextImage(ctx context.Context, store *meta.Store, repo meta.RepoName, tag meta.Tag, held HeldTag) error {
	if was, err := heldKind.Get(store.DB, string(repo), string(tag)); err == nil && was == held {
		return nil
	}
	if err := heldKind.Put(ctx, store, string(repo), string(tag), held); err != nil {
		return err
	}
	return heldKind.Sweep(ctx, store, func(repo, tag string) bool {
		next, err := nextImageOf(store.DB, repo, tag)
		return next != "" || err != nil
	})
}

// nextImageOf returns the image for which a tag waits, or "".
func nextImageOf(db *meta.DB, repo, tag string) (digest.Digest, error) {
	var held HeldTag
	if err := heldKind.Load(db, repo, tag, &held); err != nil {
		return "", err
	}
	now, err := db.ResolveTag(meta.RepoName(repo), meta.Tag(tag))
	if err != nil && !meta.Absent(err) {
		return "", err
	}
	if now.Digest != held.Present {
		return "", nil
	}
	return held.Next, nil
}

// nextImages returns the images for which tags wait, or nil.
func (m Mirrors) nextImages() (meta.InUse, error) {
	return m.nextImagesIn(func(meta.RepoName) bool { return true })
}

// nextMirroredImages is nextImages for the mirrored repositories. A mirror would download evicted layers again.
func (m Mirrors) nextMirroredImages() (meta.InUse, error) {
	return m.nextImagesIn(func(repo meta.RepoName) bool { return len(m.of(repo)) > 0 })
}

func (m Mirrors) nextImagesIn(wanted func(meta.RepoName) bool) (meta.InUse, error) {
	records, err := heldKind.List(m.Meta.DB)
	if err != nil || len(records) == 0 {
		return nil, err
	}
	set := imageSet{}
	for _, r := range records {
		next, err := nextImageOf(m.Meta.DB, r.Namespace, r.Name)
		if err != nil {
			return nil, fmt.Errorf("read the next image of %s:%s: %w", r.Namespace, r.Name, err)
		}
		if repo := meta.RepoName(r.Namespace); next != "" && wanted(repo) {
			set[image{repo, next}] = true
		}
	}
	return set, nil
}
