package keep

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/record"
)

// heldKind has the tags that wait for the gate to admit their next images. The namespace is the repository, and the
// name is the tag. A record counts until its tag changes.
const heldKind record.Kind[HeldTag] = "HeldTag"

// A HeldTag has the present and the next image of a tag.
type HeldTag struct {
	Repo    meta.RepoName `json:"-"`
	Tag     meta.Tag      `json:"-"`
	Present digest.Digest `json:"present"`
	Next    digest.Digest `json:"next"`
	// Since is when the tag was first held at Present. Old records lack it. A step of the clock moves it (I13).
	Since time.Time `json:"creationTimestamp,omitzero"`
}

// NextImage keeps the next image of a tag, which has no tag yet. Otherwise it would be downloaded and scanned again
// after each run of the pruner. If the record is new, NextImage also deletes those that no longer count.
func NextImage(ctx context.Context, store *meta.Store, repo meta.RepoName, tag meta.Tag, held HeldTag) error {
	held.Since = store.Now().UTC()
	was, err := heldKind.Get(store.DB, string(repo), string(tag))
	if err == nil && was.Present == held.Present && !was.Since.IsZero() {
		if was.Next == held.Next {
			return nil
		}
		held.Since = was.Since
	}
	if err := heldKind.Put(ctx, store, string(repo), string(tag), held); err != nil {
		return err
	}
	return heldKind.Sweep(ctx, store, func(repo, tag string) bool {
		next, err := nextImageOf(store.DB, repo, tag)
		return next != "" || err != nil
	})
}

// EndHold forgets the next image of a tag, because its origin is back at the present one.
func EndHold(ctx context.Context, store *meta.Store, repo meta.RepoName, tag meta.Tag) error {
	if next, err := nextImageOf(store.DB, string(repo), string(tag)); err != nil || next == "" {
		return err
	}
	return heldKind.Delete(ctx, store, string(repo), string(tag))
}

// HeldTags returns the tags that wait for their next image.
func HeldTags(db *meta.DB) (all []HeldTag, err error) {
	records, err := heldKind.List(db)
	for _, r := range records {
		held, decodeErr := heldKind.Decode(r)
		next, err := nextImageOf(db, r.Namespace, r.Name)
		if err := cmp.Or(decodeErr, err); err != nil {
			return nil, fmt.Errorf("read the next image of %s:%s: %w", r.Namespace, r.Name, err)
		}
		if next != "" {
			held.Repo, held.Tag = meta.RepoName(r.Namespace), meta.Tag(r.Name)
			all = append(all, held)
		}
	}
	return all, err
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
	tags, err := HeldTags(m.Meta.DB)
	if err != nil {
		return nil, err
	}
	pushes, err := admission.WaitingPushes(m.Meta.DB)
	if err != nil || len(tags)+len(pushes) == 0 {
		return nil, err
	}
	set := imageSet{}
	for _, p := range pushes {
		set[image{p.Repo, p.Digest}] = true
	}
	for _, t := range tags {
		if wanted(t.Repo) {
			set[image{t.Repo, t.Next}] = true
		}
	}
	return set, nil
}
