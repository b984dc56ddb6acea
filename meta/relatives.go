package meta

import "github.com/opencontainers/go-digest"

// Relatives returns manifest d first, then everything that belongs to it: the manifests that it lists, its referrers,
// those with its [AttachedTags], and what belongs to these in turn. The rest are other manifests that need one of them,
// as an index or as the subject. d may be deleted, and the others are not. The cost does not depend on the size of
// the repository.
//
// Relatives returns [ErrNotFound] if there is no such manifest, and [ErrRepositoryUnknown] if there is no such
// repository.
func (db *DB) Relatives(repo RepoName, d digest.Digest) (all []StoredManifest, err error) {
	packed, err := appendDigest(nil, d)
	if err != nil {
		return nil, err
	}
	err = db.view(func(tx *txn) error {
		r, err := findRepo(tx, repo)
		if err != nil {
			return err
		}
		i, _ := findID(tx, kindManifest, packed) // 0 if it is unknown
		first, err := storedOrDeleted(tx, r, i)
		if err != nil {
			return err
		}
		f := manifestSet{tx: tx, r: r, all: []StoredManifest{first}, seen: map[id]bool{i: true}}
		for at := 0; at < len(f.all) && f.err == nil; at++ { // f.all grows in the loop
			f.addChildren(f.all[at])
		}
		for _, m := range f.all { // the loop does not reach what it adds
			f.addParents(m)
		}
		all = f.all
		return f.err
	})
	return all, err
}

// storedOrDeleted returns manifest i, also if it is deleted, or [ErrNotFound].
func storedOrDeleted(tx *txn, r repoID, i id) (StoredManifest, error) {
	if v := getManifest(tx, r, i); v != nil {
		return storedWithTags(tx, r, i, v)
	}
	return deletedManifest(tx, r, i)
}

// A manifestSet collects manifests of a repository, each once.
type manifestSet struct {
	tx   *txn
	r    repoID
	all  []StoredManifest
	seen map[id]bool
	err  error // the first one
}

// addChildren adds the manifests that belong to m.
func (s *manifestSet) addChildren(m StoredManifest) {
	for _, child := range m.Children {
		s.addDigest(child)
	}
	for packed := range under(bucket(s.tx, bucketReferrers), s.key(m.Digest)) {
		s.addDigest(unpackDigest(packed))
	}
	for _, t := range AttachedTags(m.Digest) {
		s.add(unpackTagID(getTag(s.tx, s.r, t)))
	}
}

// addParents adds the manifests to which m belongs.
func (s *manifestSet) addParents(m StoredManifest) {
	for k := range under(bucket(s.tx, bucketChildren), s.key(m.Digest)) {
		parent, _ := parseID(k)
		s.add(parent)
	}
	if m.Subject != "" {
		s.addDigest(m.Subject)
	}
}

// key returns the prefix of the referrers and of the parents of d, which comes from a record and so is valid.
func (s *manifestSet) key(d digest.Digest) []byte {
	packed, _ := appendDigest(nil, d)
	return keySubject(s.r, packed)
}

// addDigest is add for a digest from a record.
func (s *manifestSet) addDigest(d digest.Digest) {
	packed, _ := appendDigest(nil, d)
	i, _ := findID(s.tx, kindManifest, packed)
	s.add(i)
}

// add adds manifest i if the repository has it. No manifest has the id 0.
func (s *manifestSet) add(i id) {
	v := getManifest(s.tx, s.r, i)
	if v == nil || s.seen[i] || s.err != nil {
		return
	}
	var m StoredManifest
	m, s.err = storedWithTags(s.tx, s.r, i, v)
	s.all, s.seen[i] = append(s.all, m), true
}
