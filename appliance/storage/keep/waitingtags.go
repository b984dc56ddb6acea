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

// waitingTagKind has the tags that wait for the gate to admit their next images. The namespace is the repository, and
// the name is the tag. A record counts until its tag changes.
const waitingTagKind record.Kind[WaitingTag] = "HeldTag"

// A WaitingTag has the present and the next image of a tag.
type WaitingTag struct {
	Repo    meta.RepoName `json:"-"`
	Tag     meta.Tag      `json:"-"`
	Present digest.Digest `json:"present"`
	Next    digest.Digest `json:"next"`
	// Since is when the tag began to wait at Present. Old records lack it. A step of the clock moves it (I13).
	Since time.Time `json:"creationTimestamp,omitzero"`
}

// NextImage keeps the next image of a tag, which has no tag yet. Otherwise it would be downloaded and scanned again
// after each run of the pruner. If the record is new, NextImage also deletes those that no longer count.
func NextImage(ctx context.Context, store *meta.Store, repo meta.RepoName, tag meta.Tag, waiting WaitingTag) error {
	waiting.Since = store.Now().UTC()
	was, err := waitingTagKind.Get(store.DB, string(repo), string(tag))
	if err == nil && was.Present == waiting.Present && !was.Since.IsZero() {
		if was.Next == waiting.Next {
			return nil
		}
		waiting.Since = was.Since
	}
	if err := waitingTagKind.Put(ctx, store, string(repo), string(tag), waiting); err != nil {
		return err
	}
	return waitingTagKind.Sweep(ctx, store, func(repo, tag string) bool {
		next, err := nextImageOf(store.DB, repo, tag)
		return next != "" || err != nil
	})
}

// ForgetNextImage forgets the next image of a tag, because its origin is back at the present one.
func ForgetNextImage(ctx context.Context, store *meta.Store, repo meta.RepoName, tag meta.Tag) error {
	if next, err := nextImageOf(store.DB, string(repo), string(tag)); err != nil || next == "" {
		return err
	}
	return waitingTagKind.Delete(ctx, store, string(repo), string(tag))
}

// WaitingTags returns the tags that wait for their next image.
func WaitingTags(db *meta.DB) (all []WaitingTag, err error) {
	records, err := waitingTagKind.List(db)
	for _, r := range records {
		waiting, decodeErr := waitingTagKind.Decode(r)
		next, err := nextImageOf(db, r.Namespace, r.Name)
		if err := cmp.Or(decodeErr, err); err != nil {
			return nil, fmt.Errorf("read the next image of %s:%s: %w", r.Namespace, r.Name, err)
		}
		if next != "" {
			waiting.Repo, waiting.Tag = meta.RepoName(r.Namespace), meta.Tag(r.Name)
			all = append(all, waiting)
		}
	}
	return all, err
}

// nextImageOf returns the image for which a tag waits, or "".
func nextImageOf(db *meta.DB, repo, tag string) (digest.Digest, error) {
	var waiting WaitingTag
	if err := waitingTagKind.Load(db, repo, tag, &waiting); err != nil {
		return "", err
	}
	now, err := db.ResolveTag(meta.RepoName(repo), meta.Tag(tag))
	if err != nil && !meta.Absent(err) {
		return "", err
	}
	if now.Digest != waiting.Present {
		return "", nil
	}
	return waiting.Next, nil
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
	tags, err := WaitingTags(m.Meta.DB)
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
