package meta

import (
	"cmp"
	"context"
	"maps"
	"slices"
)

// OwnRemoteBytes returns for each repository the size of the blobs that only it needs, and that only an upstream has.
// They count in its size, but deleting them frees nothing. It reads every blob.
func (db *DB) OwnRemoteBytes(ctx context.Context) (map[RepoName]int64, error) {
	sums := map[RepoName]int64{}
	err := db.view(func(tx *txn) error {
		remote, err := remoteBlobSizes(tx)
		if err != nil {
			return err
		}
		repos, err := reposWith(tx, remote)
		if err != nil {
			return err
		}
		users := map[id][]repoID{}
		for r := range repos {
			if err := cmp.Or(addBlobUser(tx, r, remote, users), ctx.Err()); err != nil {
				return err
			}
		}
		for i, all := range users {
			if len(all) == 1 {
				sums[repos[all[0]]] += remote[i]
			}
		}
		return nil
	})
	return sums, err
}

func remoteBlobSizes(tx *txn) (map[id]int64, error) {
	sizes := map[id]int64{}
	for k, v := range under(bucket(tx, bucketBlobs), nil) {
		i, _ := parseID(k)
		size, kind, err := blobFacts(v, linkValues(tx, i))
		if err != nil {
			return nil, err
		}
		if kind == kindRemote {
			sizes[i] = size
		}
	}
	return sizes, nil
}

// addBlobUser adds r once to the users of those blobs to which its manifests refer.
func addBlobUser(tx *txn, r repoID, blobs map[id]int64, users map[id][]repoID) error {
	skipDeleted := func([]byte, tombstone) bool { return true }
	return eachReference(tx, r, skipDeleted, func(_ id, refs []id) bool {
		for _, i := range refs {
			if all := users[i]; blobs[i] > 0 && (len(all) == 0 || all[len(all)-1] != r) {
				users[i] = append(all, r)
			}
		}
		return true
	})
}

// reposWith returns the repositories that may read one of the blobs. It reads the links in the order of their keys, so
// that a file larger than the page cache is read only once.
func reposWith(tx *txn, blobs map[id]int64) (map[repoID]RepoName, error) {
	repos := map[repoID]RepoName{}
	for _, i := range slices.Sorted(maps.Keys(blobs)) {
		for rest := range under(bucket(tx, bucketLinks), keyID(i)) {
			r, ok := parseRepo(rest)
			if !ok || repos[r] != "" {
				continue
			}
			rec, err := getRepo(tx, r)
			if err != nil {
				return nil, err
			}
			repos[r] = RepoName(rec.Name)
		}
	}
	return repos, nil
}
