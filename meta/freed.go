package meta

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/opencontainers/go-digest"
)

// FreedWith returns how many bytes of blobs become free when these manifests are gone for good. Blobs that other
// manifests refer to do not count. It reads the manifests of every repository that has one of the blobs.
//
// Repositories for which visible returns false are ignored, because the result must not show what they hold (I7).
// visible is called outside of any transaction.
func (db *DB) FreedWith(gone map[RepoName][]digest.Digest, visible func(RepoName) bool) (size int64, err error) {
	var (
		going   map[string]bool
		blobs   map[id]int64
		sharers map[repoID]RepoName
	)
	err = db.view(func(tx *txn) error {
		if going, blobs, err = refsOf(tx, gone); err == nil {
			sharers, err = reposWith(tx, blobs)
		}
		return err
	})
	for r, name := range sharers {
		if _, asked := gone[name]; err == nil && len(blobs) > 0 && (asked || visible(name)) {
			err = db.view(func(tx *txn) error { return dropNeeded(tx, r, going, blobs) })
		}
	}
	for _, one := range blobs {
		size += one
	}
	return size, err
}

// refsOf returns the keys of these manifests, and the sizes of their blobs whose bytes are here.
func refsOf(tx *txn, all map[RepoName][]digest.Digest) (keys map[string]bool, blobs map[id]int64, err error) {
	keys, blobs = map[string]bool{}, map[id]int64{}
	for repo, digests := range all {
		r, err := findRepo(tx, repo)
		if err != nil {
			continue // it is gone already
		}
		for _, d := range digests {
			packed, err := appendDigest(nil, d)
			if err != nil {
				return nil, nil, err
			}
			if i, v, found := findManifest(tx, r, packed); found {
				keys[string(keyRepoID(r, i))] = true
				if err := addSizes(tx, r, v, blobs); err != nil {
					return nil, nil, err
				}
			}
		}
	}
	return keys, blobs, nil
}

// addSizes adds the blobs of the manifest with the record v, as far as r has their bytes.
func addSizes(tx *txn, r repoID, v []byte, blobs map[id]int64) error {
	refs, err := unpackRefs(v, nil)
	for _, ref := range refs {
		rec, err := getBlob(tx, ref)
		if err != nil {
			return err
		}
		if len(rec.holders) > 0 && owned(tx, ref, r) {
			blobs[ref] = rec.size
		}
	}
	return err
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

// dropNeeded removes from the map blobs each blob that the repository r still needs. It changes no stored data.
//
// The map going has the keys of the manifests to be deleted. All other manifests of r stay, and need their blobs. For
// example, manifest A has the blobs 1 and 2, and manifest B has 2 and 3. If only A is deleted, blobs has 1 and 2 before
// the call, and only 1 after it.
func dropNeeded(tx *txn, r repoID, going map[string]bool, blobs map[id]int64) error {
	var refs []id
	for k, v := range under(bucket(tx, bucketManifests), keyRepo(r)) {
		i, _ := parseID(k)
		if going[string(keyRepoID(r, i))] {
			continue
		}
		var err error
		if refs, err = unpackRefs(v, refs[:0]); err != nil {
			return err
		}
		for _, ref := range refs {
			delete(blobs, ref)
		}
	}
	return nil
}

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
