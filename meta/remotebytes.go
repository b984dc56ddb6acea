package meta

// OwnRemoteBytes returns for each repository the size of the blobs that only it needs, and that only an upstream has.
// They count in its size, but deleting them frees nothing. It reads only the sums in memory.
func (db *DB) OwnRemoteBytes() (map[RepoName]int64, error) {
	bytes := map[RepoName]int64{}
	if use, err := db.DiskUse(); err != nil || use.Remote == 0 {
		return bytes, err
	}

	err := db.withIDs(func(s *usageSums) error {
		var page idPage
		for _, packed := range s.pages.all() {
			page.unpack(packed)
			for n, kind := range page.kind {
				hasOneUser := page.count[n] > 0 && page.count[n] != isShared
				if kind != kindRemote || !hasOneUser {
					continue
				}
				if user := s.repos[page.repo[n]]; user != nil {
					bytes[RepoName(user.name)] += page.size[n]
				}
			}
		}
		return nil
	})
	return bytes, err
}
