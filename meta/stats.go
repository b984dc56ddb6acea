package meta

// Stats are counters of the database. Sizes are in bytes.
type Stats struct {
	Repositories int64 // repositories with a manifest
	Manifests    int64 // the number of manifests; one in two repositories counts twice
	Tags         int64 // tags in all repositories
	Blobs        int64 // known blobs, each counted once
	BlobBytes    int64 // sum of the sizes of known blobs, each counted once
	DatabaseBytes,
	FreeBytes int64 // DatabaseBytes is the size of the database file, and FreeBytes is its free part
	// AppliedIndex is the last log entry that was applied. DurableIndex is the last one that a checkpoint has saved.
	AppliedIndex, DurableIndex uint64
}

// Stats returns the counters. The cost does not depend on the size of the database.
func (db *DB) Stats() (st Stats, err error) {
	err = db.view(func(tx *txn) error {
		s, err := getState(tx)
		st = Stats{
			Repositories: s.Repositories, Manifests: s.Manifests, Tags: s.Tags,
			Blobs: s.Blobs, BlobBytes: s.BlobBytes, DatabaseBytes: tx.Size(),
		}
		return err
	})
	st.AppliedIndex, _ = db.Position()
	st.DurableIndex, _ = db.Durable()
	st.FreeBytes = db.freeBytes()
	return st, err
}

// LastID returns a number that rises with each new blob and manifest. Deletions do not lower it.
func (db *DB) LastID() (last uint64, err error) {
	err = db.view(func(tx *txn) error {
		s, err := getState(tx)
		last = s.LastID
		return err
	})
	return last, err
}

// freeBytes returns how many bytes of the file can be reused for new pages.
func (db *DB) freeBytes() int64 {
	if h := db.current.Load(); h != nil {
		return h.free.Load()
	}
	return 0
}
