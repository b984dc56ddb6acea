package meta

import (
	"cmp"
	"time"

	"github.com/opencontainers/go-digest"
)

// Restorable returns the deletion of a tag, or with an empty tag, that of manifest d. Unlike [Store.Deleted], it reads
// only a few records, and sets neither Part nor a tag's media type and size. It returns [ErrNotFound] or
// [ErrRepositoryUnknown] unless the deletion can still be undone.
func (s *Store) Restorable(repo RepoName, tag Tag, d digest.Digest) (found Deleted, err error) {
	err = s.view(func(tx *txn) error {
		r, err := findRepo(tx, repo)
		if err != nil {
			return err
		}
		if tag != "" {
			found, err = restorableTag(tx, r, tag)
			return err
		}
		packed, err := appendDigest(nil, d)
		if err != nil {
			return ErrNotFound
		}
		found, err = restorableManifest(tx, r, packed)
		return err
	})
	if err != nil || !found.Until.After(s.now()) {
		return Deleted{}, cmp.Or(err, ErrNotFound)
	}
	found.Repo = repo
	return found, nil
}

func restorableManifest(tx *txn, r repoID, packed []byte) (Deleted, error) {
	i, _ := findID(tx, kindManifest, packed) // 0 if it is unknown
	g, found, err := getTombstone(tx, r, i)
	if err != nil || !found {
		return Deleted{}, cmp.Or(err, ErrNotFound)
	}
	return g.deleted("")
}

func restorableTag(tx *txn, r repoID, t Tag) (Deleted, error) {
	until, found := droppedUntil(tx, r, t)
	if !found {
		return Deleted{}, ErrNotFound
	}
	last, err := lastEvent(tx, r, t)
	if err != nil {
		return Deleted{}, err
	}
	if _, _, exists := findManifest(tx, r, last.Digest); !exists {
		image, err := restorableManifest(tx, r, last.Digest)
		if err != nil {
			return Deleted{}, err
		}
		until = min(until, image.Until.UnixMilli())
	}
	return last.deletionOf("", t, until), nil
}

// deletionOf describes a tag whose last event is e.
func (e eventRecord) deletionOf(repo RepoName, t Tag, until int64) Deleted {
	return Deleted{
		Repo: repo, Tag: t, Digest: unpackDigest(e.Digest), Tags: []Tag{t}, Time: time.UnixMilli(e.Time),
		Until: time.UnixMilli(until), Actor: e.Actor, Reason: reasonDelete,
	}
}
