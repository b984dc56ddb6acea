package meta

import (
	"bytes"
	"cmp"
	"slices"
	"time"

	"github.com/opencontainers/go-digest"
	"go.etcd.io/bbolt"
)

// An ImageUse is a tag, or an image without a tag, with the facts by which lists are sorted and filtered.
type ImageUse struct {
	Tag    Tag           // "" for an image without a tag
	Digest digest.Digest // only of an image without a tag
	Pushed time.Time
	Bytes  int64 // of the blobs of the image and of all images that it lists, each once
	Pulls  Pulls // as in [DB.ImagePulls]

	// ImagePulled is the last pull of a tag's image by any name. It is read with the pulls.
	ImagePulled time.Time
	// Attached is set if the tag is one of the [AttachedTags] of another image of the repository.
	Attached bool
}

// UseFacts says which facts of an [ImageUse] are read. Those that are not wanted are zero.
type UseFacts struct{ Bytes, Pulls, Attached bool }

// EachTag calls f for the tags that follow last, sorted as in [DB.Tags], until f returns false. f must not take long.
// If bytes are wanted, EachTag reads all manifests of the repository first. It returns [ErrRepositoryUnknown] if there
// is no such repository.
func (db *DB) EachTag(repo RepoName, last string, want UseFacts, f func(ImageUse) bool) error {
	facts, err := db.imageFacts(repo, want, pullDigest)
	if err != nil {
		return err
	}
	return db.view(func(tx *txn) error {
		r, err := findRepo(tx, repo)
		if err != nil {
			return err
		}
		var pulls *forwardCursor
		var parts partPulls
		if want.Pulls {
			pulls = newFollower(tx, bucketPulls, keyPulledTag(r, ""))
			if parts, err = allPartPulls(tx, r); err != nil {
				return err
			}
		}
		for tag, v := range following(bucket(tx, bucketTags), keyRepo(r), []byte(last)) {
			u, err := tagUse(tag, v, facts, pulls, parts)
			if err == nil {
				err = u.addImage(tx, r, unpackTagID(v), want)
			}
			if err != nil {
				return err
			}
			if !f(u) {
				break
			}
		}
		return nil
	})
}

// tagUse unpacks a tag and adds the facts of its image, if they were read. pulls is nil if pulls are not wanted.
func tagUse(tag, v []byte, facts []imageDetails, pulls *forwardCursor, parts partPulls) (ImageUse, error) {
	i, pushed, err := unpackTagHead(v)
	u := ImageUse{Tag: Tag(tag), Pushed: pushed}
	var byDigest pullRecord
	if at, found := slices.BinarySearchFunc(facts, i, imageDetails.compare); found {
		u.Bytes = facts[at].bytes
		byDigest = facts[at].pulls
	}
	if err != nil || pulls == nil {
		return u, err
	}
	byTag, err := pulls.pulls(tag)
	u.Pulls = byTag.with(byDigest).atLeast(parts[i]).pulls()
	return u, err
}

// addImage adds the wanted facts about image i, which has the tag.
func (u *ImageUse) addImage(tx *txn, r repoID, i id, want UseFacts) error {
	if want.Attached && u.Tag.AttachedTo() != "" {
		packed, _ := appendDigest(nil, u.Tag.AttachedTo()) // AttachedTo has checked the digest
		other, _, found := findManifest(tx, r, packed)
		u.Attached = found && other != i
	}
	if !want.Pulls {
		return nil
	}
	rec, err := getPulls(tx, keyPulled(r, pullManifest, i))
	u.ImagePulled = rec.pulls().Last
	return err
}

// EachUntagged calls f for the images of a repository that have no tag and that no other image there needs.
func (db *DB) EachUntagged(repo RepoName, f func(ImageUse)) error {
	facts, err := db.imageFacts(repo, UseFacts{Bytes: true, Pulls: true}, pullManifest)
	if err != nil {
		return err
	}
	return db.view(func(tx *txn) error {
		r, err := findRepo(tx, repo)
		if err != nil {
			return err
		}
		parts, err := allPartPulls(tx, r)
		if err != nil {
			return err
		}
		tagged := newFollower(tx, bucketTagged, keyRepo(r))
		for _, m := range facts {
			if tagged.has(keyID(m.id)) {
				continue
			}
			v := getManifest(tx, r, m.id)
			if v == nil { // deleted meanwhile
				continue
			}
			rec, _, err := unpackManifestHead(v)
			if err != nil {
				return err
			}
			if !needed(tx, r, rec) {
				f(ImageUse{
					Digest: unpackDigest(rec.packed), Pushed: time.UnixMilli(rec.put), Bytes: m.bytes,
					Pulls: m.pulls.atLeast(parts[m.id]).pulls(),
				})
			}
		}
		return nil
	})
}

// imageDetails are facts of a manifest that other records have.
type imageDetails struct {
	id    id
	bytes int64
	pulls pullRecord
}

func (d imageDetails) compare(i id) int { return cmp.Compare(d.id, i) }

// imageFacts returns facts of the manifests of a repository, by id, with their pulls of one kind. If bytes are not
// wanted, it reads and returns only the manifests that were pulled.
func (db *DB) imageFacts(repo RepoName, want UseFacts, kind byte) (all []imageDetails, err error) {
	switch {
	case want.Bytes:
		err = db.withIDs(func(s *usageSums) error {
			return db.view(func(tx *txn) error {
				all, err = s.imageDetails(tx, repo, want, kind)
				return err
			})
		})
	case want.Pulls:
		err = db.view(func(tx *txn) error {
			all, err = pulledImages(tx, repo, kind)
			return err
		})
	}
	return all, err
}

// pulledImages returns the pulls of one kind of all manifests of a repository that have any.
func pulledImages(tx *txn, repo RepoName, kind byte) (all []imageDetails, err error) {
	r, err := findRepo(tx, repo)
	if err != nil {
		return nil, err
	}
	for k, v := range under(bucket(tx, bucketPulls), append(keyRepo(r), kind)) {
		i, _ := parseID(k)
		rec, err := unpackPulls(v)
		if err != nil {
			return nil, err
		}
		all = append(all, imageDetails{id: i, pulls: rec})
	}
	return all, nil
}

// imageDetails returns the bytes of all manifests of a repository, and their pulls of one kind if they are wanted.
func (s *usageSums) imageDetails(tx *txn, repo RepoName, want UseFacts, kind byte) (all []imageDetails, err error) {
	r, err := findRepo(tx, repo)
	if err != nil {
		return nil, err
	}
	if u := s.repos[r]; u != nil {
		all = make([]imageDetails, 0, u.manifests)
	}
	pulls := newFollower(tx, bucketPulls, append(keyRepo(r), kind))
	for k, v := range under(bucket(tx, bucketManifests), keyRepo(r)) {
		var f imageDetails
		f.id, _ = parseID(k)
		if f.bytes, err = s.imageBytes(tx, r, v); err != nil {
			return nil, err
		}
		if want.Pulls {
			if f.pulls, err = pulls.pulls(k); err != nil {
				return nil, err
			}
		}
		all = append(all, f)
	}
	return all, nil
}

// imageBytes returns the size of the blobs of a manifest and of all manifests below it.
func (s *usageSums) imageBytes(tx *txn, r repoID, v []byte) (sum int64, err error) {
	var buf [32]id
	refs, err := unpackRefs(v, buf[:0])
	if len(refs) == 0 && err == nil { // an index, or an artifact without content
		return bytesBelow(tx, r, v, s.size, map[id]bool{})
	}
	for _, i := range refs {
		sum += s.size(i)
	}
	return sum, err
}

// bytesBelow is imageBytes without what was seen before. size returns the size of a blob.
func bytesBelow(tx *txn, r repoID, v []byte, size func(id) int64, seen map[id]bool) (sum int64, err error) {
	rec, err := unpackManifest(v)
	if err != nil {
		return 0, err
	}
	for _, i := range rec.refs {
		if !seen[i] {
			seen[i] = true
			sum += size(i)
		}
	}
	for _, child := range rec.children {
		i, v, found := findManifest(tx, r, child)
		if !found || seen[i] { // an index need not be complete
			continue
		}
		seen[i] = true
		more, err := bytesBelow(tx, r, v, size, seen)
		if err != nil {
			return 0, err
		}
		sum += more
	}
	return sum, nil
}

// A forwardCursor finds keys that only grow, under one prefix. That costs less than to search for each of them.
type forwardCursor struct {
	prefix []byte
	c      *bbolt.Cursor
	k, v   []byte
}

func newFollower(tx *txn, b bucketName, prefix []byte) *forwardCursor {
	f := &forwardCursor{prefix: prefix, c: bucket(tx, b).Cursor()}
	f.k, f.v = f.c.Seek(prefix)
	return f
}

// has reports whether a key begins with rest, after the prefix. Then f.k is the first such key.
func (f *forwardCursor) has(rest []byte) bool {
	for bytes.HasPrefix(f.k, f.prefix) {
		switch k := f.k[len(f.prefix):]; {
		case bytes.HasPrefix(k, rest):
			return true
		case bytes.Compare(k, rest) > 0:
			return false
		}
		f.k, f.v = f.c.Next()
	}
	return false
}

// pulls returns the record of pulls at rest, after the prefix.
func (f *forwardCursor) pulls(rest []byte) (r pullRecord, err error) {
	if f.has(rest) && len(f.k) == len(f.prefix)+len(rest) {
		return unpackPulls(f.v)
	}
	return r, nil
}
