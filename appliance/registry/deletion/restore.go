package deletion

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/opencontainers/go-digest"
	"golang.org/x/sync/errgroup"

	"skerry.dev/skerry/meta"
)

// Restore restores what belongs to these images: their platforms, signatures and other artifacts. Those of the images
// that are deleted are restored, too. It returns what it has restored, also after an error.
func Restore(
	ctx context.Context, store *meta.Store, repo meta.RepoName, images []digest.Digest, actor string,
) ([]meta.StoredManifest, error) {
	return restore(ctx, store, repo, images, time.Time{}, actor)
}

// restore is [Restore] without the manifests that were deleted before since.
func restore(
	ctx context.Context, store *meta.Store, repo meta.RepoName, images []digest.Digest, since time.Time, actor string,
) ([]meta.StoredManifest, error) {
	if len(images) == 0 {
		return nil, nil
	}
	family, err := ReadFamily(store.DB, repo)
	if err != nil {
		return nil, err
	}

	tooOld := func(m meta.StoredManifest) bool { return m.DeletedAt.Before(since) }
	return undeleteAll(ctx, store, repo, slices.DeleteFunc(family.Deleted(images...), tooOld), actor)
}

// A Family has the manifests of a repository, including the deleted ones, and knows which belong to an image.
type Family struct {
	byDigest map[digest.Digest]meta.StoredManifest
	about    map[digest.Digest][]digest.Digest // from an image to its signatures and other artifacts
}

// ReadFamily reads the manifests of a repository.
func ReadFamily(db *meta.DB, repo meta.RepoName) (Family, error) {
	held, err := db.StoredManifests(repo, true)

	f := Family{map[digest.Digest]meta.StoredManifest{}, map[digest.Digest][]digest.Digest{}}
	for _, m := range held {
		f.byDigest[m.Digest] = m
		f.about[m.Subject] = append(f.about[m.Subject], m.Digest)
		for _, t := range m.Tags {
			f.about[t.About(m.Digest)] = append(f.about[t.About(m.Digest)], m.Digest)
		}
	}
	return f, err
}

// Deleted returns the deleted manifests among some images and all that belongs to them.
func (f Family) Deleted(images ...digest.Digest) (lost []meta.StoredManifest) {
	done := map[digest.Digest]bool{}
	for rest := slices.Clone(images); len(rest) > 0; rest = rest[1:] {
		d := rest[0]
		if done[d] {
			continue
		}
		done[d] = true

		m := f.byDigest[d]
		rest = append(append(rest, m.Children...), f.about[d]...)
		if m.Deleted {
			lost = append(lost, m)
		}
	}
	return lost
}

// undeleteAll returns the manifests that it has restored, also after an error. It skips those that are gone or back.
func undeleteAll(
	ctx context.Context, store *meta.Store, repo meta.RepoName, lost []meta.StoredManifest, actor string,
) (restored []meta.StoredManifest, err error) {
	for some := range slices.Chunk(lost, AtOnce) {
		var restoring errgroup.Group
		back := make([]bool, len(some))
		for n, m := range some {
			restoring.Go(func() error {
				_, err := store.UndeleteManifest(ctx, repo, m.Digest, actor)
				back[n] = err == nil
				if errors.Is(err, meta.ErrNotFound) {
					return nil
				}
				return err
			})
		}
		err = restoring.Wait()

		for n, m := range some {
			if back[n] {
				restored = append(restored, m)
			}
		}
		if err != nil {
			break
		}
	}
	return restored, err
}

// restoreDeleted restores deleted manifests with what went along. A signature that was deleted before them stays
// deleted.
func restoreDeleted(
	ctx context.Context, store *meta.Store, repo meta.RepoName, manifests []digest.Digest, actor string,
) ([]meta.StoredManifest, error) {
	var lost []digest.Digest
	var since time.Time
	for _, d := range manifests {
		m, err := store.DeletedManifest(repo, d)
		if meta.Absent(err) {
			continue
		}
		if err != nil {
			return nil, err
		}

		lost = append(lost, d)
		if since.IsZero() || m.DeletedAt.Before(since) {
			since = m.DeletedAt
		}
	}
	return restore(ctx, store, repo, lost, since, actor)
}

// ByRule reports whether a retention rule has deleted a manifest. A nil function reports none.
type ByRule = func(meta.RepoName, digest.Digest) (bool, error)

// Recallable returns the deleted parts that the push of an index restores. These are the parts that a rule has deleted,
// or that were deleted because nothing needed them.
func Recallable(store *meta.Store, repo meta.RepoName, parts []digest.Digest, byRule ByRule) ([]digest.Digest, error) {
	var lost []digest.Digest
	for _, d := range parts {
		m, err := store.DeletedManifest(repo, d)
		unasked := m.Loose
		if err == nil && !unasked && byRule != nil {
			unasked, err = byRule(repo, d)
		}
		if err != nil && !meta.Absent(err) {
			return nil, err
		}
		if unasked {
			lost = append(lost, d)
		}
	}
	return lost, nil
}

// CheckRecall returns a [*meta.QuotaError] if a quota has no room for the [Recallable] parts of an index. It must
// precede the push, or a refused index would get its tag.
func CheckRecall(store *meta.Store, repo meta.RepoName, parts []digest.Digest, byRule ByRule) error {
	lost, err := Recallable(store, repo, parts, byRule)
	if err != nil || len(lost) == 0 {
		return err
	}

	var all []meta.Undeletion
	for _, d := range lost {
		all = append(all, meta.Undeletion{Digest: d})
	}
	if err := store.NewUndeletePlan().Add(repo, all...); !meta.Absent(err) { // Recall skips a part that is gone
		return err
	}
	return nil
}

// Recall restores the [Recallable] parts of a pushed index, without their former tags. A client does not push a part
// again that it has just pushed or seen, so the index would lack a part that was deleted in between.
func Recall(
	ctx context.Context, store *meta.Store, repo meta.RepoName, parts []digest.Digest, byRule ByRule, actor string,
) error {
	lost, err := Recallable(store, repo, parts, byRule)
	if err != nil {
		return err
	}
	restored, err := restoreDeleted(ctx, store, repo, lost, actor)
	if err != nil {
		return err
	}

	for _, m := range restored {
		for _, t := range m.Tags {
			if t.About(m.Digest) == "" {
				_ = Tag(ctx, store, repo, t, &m.Digest, actor) // it may have moved on; otherwise it only keeps the part
			}
		}
	}
	return nil
}
