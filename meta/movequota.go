package meta

import "slices"

// RoomForMove returns a [*QuotaError] if a quota of the name to does not allow the images of the repository from. A
// push at the same time can change the result.
func (db *DB) RoomForMove(from, to RepoName) error {
	return db.withIDs(func(s *usageSums) error {
		return db.view(func(tx *txn) error {
			r, err := findRepo(tx, from)
			if err != nil || s.repos[r] == nil { // nil: it has only deleted images
				return err
			}
			quotas, err := quotasOf(tx, to)
			if err != nil {
				return err
			}
			countsAlready := func(q quotaRecord) bool { return q.Namespace != "" && q.Namespace == from.Namespace() }
			for _, q := range slices.DeleteFunc(quotas, countsAlready) {
				if err := s.allowsRepository(tx, q, r); err != nil {
					return err
				}
			}
			return nil
		})
	})
}

// allowsRepository returns a [*QuotaError] if a quota that does not count repository r yet has no room for it.
func (s *usageSums) allowsRepository(tx *txn, q quotaRecord, r repoID) error {
	u := q.of(s, 0)
	more := usageDelta{tags: s.repos[r].tags, repositories: 1}
	counted := map[id]bool{}
	var tagged []byte // any image with a tag
	for k, v := range under(bucket(tx, bucketManifests), keyRepo(r)) {
		rec, err := unpackManifest(v)
		if err != nil {
			return err
		}
		i, _ := parseID(k)
		more.image = max(more.image, s.newImage(nil, i, rec.refs))
		refs := slices.DeleteFunc(rec.refs, func(ref id) bool { return counted[ref] })
		more.bytes += s.missing(u, i, rec.size, refs)
		for _, ref := range refs {
			counted[ref] = true
		}
		if tagged == nil && len(tagsOn(tx, r, i)) > 0 {
			tagged = rec.packed
		}
	}
	if err := q.allows(u, nil, more); err != nil || tagged == nil {
		return err
	}
	return fitsImages(tx, q, r, 0, tagged, nil)
}
