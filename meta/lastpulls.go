package meta

import (
	"time"

	"github.com/opencontainers/go-digest"
)

// LastPulls returns the last pull of each manifest of a repository that has one, by its digest or by any tag. It
// returns [ErrRepositoryUnknown] if there is no such repository.
func (db *DB) LastPulls(repo RepoName) (map[digest.Digest]time.Time, error) {
	all := map[digest.Digest]time.Time{}
	return all, db.view(func(tx *txn) error {
		r, err := findRepo(tx, repo)
		if err != nil {
			return err
		}
		pulled, err := pulledImages(tx, repo, pullManifest)
		manifests := newFollower(tx, bucketManifests, keyRepo(r))
		for _, m := range pulled {
			if !manifests.has(keyID(m.id)) { // it was deleted
				continue
			}
			rec, _, err := unpackManifestHead(manifests.v)
			if err != nil {
				return err
			}
			all[unpackDigest(rec.packed)] = m.pulls.pulls().Last
		}
		return err
	})
}
