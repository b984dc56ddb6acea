package meta

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/opencontainers/go-digest"
)

// A StoredManifest is a manifest of a repository together with its relations to other manifests there.
type StoredManifest struct {
	Digest    digest.Digest
	MediaType string
	Tags      []Tag           // of a deleted manifest, the tags that it had
	Children  []digest.Digest // the manifests that an index lists; the repository may lack some of them
	Subject   digest.Digest   // "" without
	Put       time.Time       // the last push
	Actor     string          // of the first push
	Deleted   bool            // it can still be undeleted
	DeletedAt time.Time       // zero unless it is Deleted
	Loose     bool            // it was deleted because nothing needed it, by the pruner or by [Store.DeleteLoose]
}

// StoredManifests lists the manifests of a repository. If deleted is set, it also lists the deleted manifests that can
// be undeleted. It returns [ErrRepositoryUnknown] if there is no such repository.
func (db *DB) StoredManifests(repo RepoName, deleted bool) (all []StoredManifest, err error) {
	err = db.view(func(tx *txn) error {
		r, err := findRepo(tx, repo)
		if err != nil {
			return err
		}
		for k, v := range under(bucket(tx, bucketManifests), keyRepo(r)) {
			i, _ := parseID(k)
			m, err := storedWithTags(tx, r, i, v)
			if err != nil {
				return err
			}
			all = append(all, m)
		}
		if !deleted {
			return nil
		}
		for _, v := range under(bucket(tx, bucketGraves), keyRepo(r)) {
			var g tombstone
			if err := decode(v, &g); err != nil {
				return err
			}
			m, err := g.stored()
			if err != nil {
				return err
			}
			all = append(all, m)
		}
		return nil
	})
	return all, err
}

// TaggedParent returns an index that has a tag and lists manifest d. It returns [ErrNotFound] if there is none, and
// [ErrRepositoryUnknown] if there is no such repository.
func (db *DB) TaggedParent(repo RepoName, d digest.Digest) (m StoredManifest, err error) {
	packed, err := appendDigest(nil, d)
	if err != nil {
		return m, err
	}

	err = db.view(func(tx *txn) error {
		r, err := findRepo(tx, repo)
		if err != nil {
			return err
		}
		for k := range under(bucket(tx, bucketChildren), keySubject(r, packed)) {
			if i, _ := parseID(k); len(tagsOn(tx, r, i)) > 0 {
				m, err = storedWithTags(tx, r, i, getManifest(tx, r, i))
				return err
			}
		}
		return ErrNotFound
	})
	return m, err
}

// DeletedManifest returns a deleted manifest that was not collected yet. It returns [ErrNotFound] if there is none,
// and [ErrRepositoryUnknown] if there is no such repository.
func (db *DB) DeletedManifest(repo RepoName, d digest.Digest) (m StoredManifest, err error) {
	packed, err := appendDigest(nil, d)
	if err != nil {
		return m, err
	}
	err = db.view(func(tx *txn) error {
		r, err := findRepo(tx, repo)
		if err != nil {
			return err
		}
		i, _ := findID(tx, kindManifest, packed) // 0 if it is unknown
		m, err = deletedManifest(tx, r, i)
		return err
	})
	return m, err
}

func deletedManifest(tx *txn, r repoID, i id) (StoredManifest, error) {
	g, found, err := getTombstone(tx, r, i)
	if err != nil || !found {
		return StoredManifest{}, cmp.Or(err, ErrNotFound)
	}
	return g.stored()
}

func (g tombstone) stored() (StoredManifest, error) {
	m, err := storedManifest(g.Manifest)
	for _, t := range g.Tags {
		m.Tags = append(m.Tags, Tag(t))
	}
	m.Deleted = true
	m.DeletedAt = time.UnixMilli(g.Time)
	m.Loose = g.Reason == reasonPrune
	return m, err
}

// storedWithTags returns manifest i, whose record is v.
func storedWithTags(tx *txn, r repoID, i id, v []byte) (StoredManifest, error) {
	m, err := storedManifest(v)
	m.Tags = tagsOn(tx, r, i)
	return m, err
}

func storedManifest(v []byte) (m StoredManifest, err error) {
	rec, err := unpackManifest(v)
	if err != nil {
		return m, err
	}
	m = StoredManifest{
		Digest: unpackDigest(rec.packed), MediaType: rec.mediaType, Subject: unpackDigest(rec.subject),
		Put: time.UnixMilli(rec.put), Actor: rec.actor,
	}
	for _, child := range rec.children {
		m.Children = append(m.Children, unpackDigest(child))
	}
	return m, nil
}

// TagsOn lists the tags that point to a manifest. It returns none if the repository does not have the manifest.
func (db *DB) TagsOn(repo RepoName, d digest.Digest) (tags []Tag, err error) {
	packed, err := appendDigest(nil, d)
	if err != nil {
		return nil, err
	}
	err = db.view(func(tx *txn) error {
		r, err := findRepo(tx, repo)
		if err != nil {
			return nil // it has no tags
		}
		if i, _, found := findManifest(tx, r, packed); found {
			tags = tagsOn(tx, r, i)
		}
		return nil
	})
	return tags, err
}

// DeleteLoose deletes manifests that no tag, no index and no subject needs any more, many in one command. The caller
// must list an index before its children, and a subject before its referrers. A manifest stays if it was pushed,
// tagged or listed since m.Put was read. DeleteLoose returns those that it has deleted; they can be undeleted.
func (s *Store) DeleteLoose(
	ctx context.Context, repo RepoName, all []StoredManifest, actor string,
) (deleted []digest.Digest, err error) {
	for len(all) > 0 {
		chunk := all[:min(len(all), batch)]
		all = all[len(chunk):]
		c := pruneManifests{stamp: s.deletionStamp(ctx, actor), Repo: string(repo)}
		for _, m := range chunk {
			packed, err := appendDigest(nil, m.Digest)
			if err != nil {
				return deleted, err
			}
			c.Manifests = append(c.Manifests, prunableManifest{packed, m.Put.UnixMilli()})
		}
		var reply pruneManifestsReply
		if err := s.propose(ctx, c, &reply); err != nil {
			return deleted, fmt.Errorf("delete manifests in %s: %w", repo, err)
		}
		for _, at := range reply.Deleted {
			if at < uint64(len(chunk)) {
				deleted = append(deleted, chunk[at].Digest)
			}
		}
	}
	return deleted, nil
}
