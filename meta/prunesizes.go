package meta

// measurePruned sets ImageBytes for the images among the manifests, before they are deleted.
func (db *DB) measurePruned(repo RepoName, all []prunedManifest) error {
	return db.view(func(tx *txn) error {
		r, _ := findRepo(tx, repo) // 0 if it was removed meanwhile
		var failed error
		size := func(blob id) int64 {
			rec, err := getBlob(tx, blob)
			if err != nil {
				failed = err
			}
			return rec.size
		}
		for at, m := range all {
			_, v, found := findManifest(tx, r, m.packed)
			if !found || m.item.Part {
				continue
			}
			bytes, err := bytesBelow(tx, r, v, size, map[id]bool{})
			if err != nil {
				return err
			}
			all[at].item.ImageBytes = bytes
		}
		return failed
	})
}
