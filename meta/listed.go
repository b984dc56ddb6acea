package meta

import "github.com/opencontainers/go-digest"

// A ListedTag has the facts that a list shows of a tag.
type ListedTag struct {
	TagInfo
	Pulls    Pulls    // as in [DB.ImagePulls]
	Manifest Manifest // zero unless it was wanted
}

// TagsIn returns a function that is [DB.ResolveTag], [DB.PullsIn] and [DB.Manifest] with one search for the tag. It
// reads only the manifests that are wanted. wanted runs within a transaction. The function is not safe for concurrent
// use.
func (db *DB) TagsIn(repo RepoName, wanted func(digest.Digest) bool) func(Tag) (ListedTag, error) {
	known := partPulls{}
	return func(tag Tag) (t ListedTag, err error) {
		err = db.view(func(tx *txn) error {
			v, key, manifest, err := findTag(tx, repo, tag)
			if err != nil {
				return err
			}
			if t.TagInfo, err = unpackTagInfo(tag, v, manifest); err != nil {
				return err
			}
			if t.Pulls, err = pullsOf(tx, key.repo, tag, key.id, known); err != nil {
				return err
			}
			if wanted(t.Digest) {
				t.Manifest, _, err = db.loadManifest(tx, key, manifest, true)
			}
			return err
		})
		return t, err
	}
}
