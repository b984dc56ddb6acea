package meta

import "github.com/opencontainers/go-digest"

// Relatives returns manifest d first, then everything that belongs to it: the manifests that it lists, its referrers,
// those with its [AttachedTags], and what belongs to these in turn. The rest are other manifests that need one of them,
// as an index or as the subject. d may be deleted, and the others are not. The cost does not depend on the size of
// the repository.
//
// Relatives returns [ErrNotFound] if there is no such manifest, and [ErrRepositoryUnknown] if there is no such
// repository.
func (db *DB) Relatives(repo RepoName, d digest.Digest) (all []HeldManifest, err error) {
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
		first, err := heldOrDeleted(tx, r, i)
		if err != nil {
			return err
		}
		f := family{tx: tx, r: r, all: []HeldManifest{first}, seen: map[id]bool{i: true}}
		for at := 0; at < len(f.all) && f.err == nil; at++ { // f.all grows in the loop
			f.addParts(f.all[at])
		}
		for _, m := range f.all { // the loop does not reach what it adds
			f.addWholes(m)
		}
		all = f.all
		return f.err
	})
	return all, err
}

// heldOrDeleted returns manifest i, also if it is deleted, or [ErrNotFound].
func heldOrDeleted(tx *txn, r repoID, i id) (HeldManifest, error) {
	if v := getManifest(tx, r, i); v != nil {
		return heldWithTags(tx, r, i, v)
	}
	return deletedManifest(tx, r, i)
}

// A family collects manifests of a repository, each once.
type family struct {
	tx   *txn
	r    repoID
	all  []HeldManifest
	seen map[id]bool
	err  error // the first one
}

// addParts adds the manifests that belong to m.
func (f *family) addParts(m HeldManifest) {
	for _, child := range m.Children {
		f.addDigest(child)
	}
	for packed := range under(bucket(f.tx, bucketReferrers), f.key(m.Digest)) {
		f.addDigest(unpackDigest(packed))
	}
	for _, t := range AttachedTags(m.Digest) {
		f.add(unpackTagID(getTag(f.tx, f.r, t)))
	}
}

// addWholes adds the manifests to which m belongs.
func (f *family) addWholes(m HeldManifest) {
	for k := range under(bucket(f.tx, bucketChildren), f.key(m.Digest)) {
		parent, _ := parseID(k)
		f.add(parent)
	}
	if m.Subject != "" {
		f.addDigest(m.Subject)
	}
}

// key returns the prefix of the referrers and of the parents of d, which comes from a record and so is valid.
func (f *family) key(d digest.Digest) []byte {
	packed, _ := appendDigest(nil, d)
	return keySubject(f.r, packed)
}

// addDigest is add for a digest from a record.
func (f *family) addDigest(d digest.Digest) {
	packed, _ := appendDigest(nil, d)
	i, _ := findID(f.tx, kindManifest, packed)
	f.add(i)
}

// add adds manifest i if the repository has it. No manifest has the id 0.
func (f *family) add(i id) {
	v := getManifest(f.tx, f.r, i)
	if v == nil || f.seen[i] || f.err != nil {
		return
	}
	var m HeldManifest
	m, f.err = heldWithTags(f.tx, f.r, i, v)
	f.all, f.seen[i] = append(f.all, m), true
}
