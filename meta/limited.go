package meta

import (
	"maps"
	"slices"
)

// withinQuotas calls propose unless a quota of repo refuses what read returns. The commands for imports and copies are
// released without quotas, so the check is here. It lets one of them through at a time, and so each sees the one
// before. Only changes through other nodes, and pushes, can come in between.
func (s *Store) withinQuotas(repo RepoName, read func(*txn) (manifestAddition, error), propose func() error) error {
	var quotas []quotaRecord
	err := s.view(func(tx *txn) (err error) {
		quotas, err = quotasOf(tx, repo)
		return err
	})
	if err == nil && len(quotas) > 0 {
		s.limiting.Lock()
		defer s.limiting.Unlock()
		err = s.withIDs(func(all *usageSums) error {
			return s.view(func(tx *txn) error {
				more, err := read(tx)
				if err != nil {
					return err
				}
				return all.checkQuotas(tx, quotas, repo, more)
			})
		})
	}
	if err != nil {
		return err
	}
	return propose()
}

// addition returns what an import adds. A blob that no node has counts with its size in the manifest.
func (c importManifest) addition(tx *txn) (manifestAddition, error) {
	more := manifestAddition{packed: c.Digest, size: int64(len(c.Payload)), tags: c.Tags}
	if !c.valid() {
		return more, ErrName
	}
	seen := map[string]bool{}
	for n, packed := range c.Blobs {
		if seen[string(packed)] {
			continue
		}
		seen[string(packed)] = true
		i, known := findID(tx, kindBlob, packed)
		if known {
			rec, err := getBlob(tx, i)
			if err != nil {
				return more, err
			}
			known = len(rec.holders) > 0 || rec.size == c.Sizes[n]
		}
		if known {
			more.refs = append(more.refs, i)
		} else {
			more.claims = min(more.claims+c.Sizes[n], quotaMax)
		}
	}
	return more, nil
}

// addition returns what a tag adds, with everything that is copied for it from another repository.
func (c followTag) addition(tx *txn) (more manifestAddition, err error) {
	more = manifestAddition{packed: c.Digest, tags: []string{c.Tag}}
	r, _ := findRepo(tx, RepoName(c.Repo))    // 0 if it is new
	from, _ := findRepo(tx, RepoName(c.From)) // 0 if there is none
	if _, _, here := findManifest(tx, r, c.Digest); here {
		return more, nil
	}
	_, v, found := findManifest(tx, from, c.Digest)
	if !found {
		return more, ErrNotFound
	}
	rec, err := unpackManifest(v)
	if err != nil {
		return more, err
	}
	more.size, more.refs = rec.size, rec.refs
	more.parts, err = idsBelow(tx, from, rec)
	return more, err
}

// idsBelow returns the manifests of r below an index, and their blobs, each once.
func idsBelow(tx *txn, r repoID, index manifestRecord) ([]id, error) {
	seen := map[id]bool{}
	for rest := index.children; len(rest) > 0; rest = rest[1:] {
		i, v, found := findManifest(tx, r, rest[0])
		if !found || seen[i] {
			continue
		}
		rec, err := unpackManifest(v)
		if err != nil {
			return nil, err
		}
		for _, one := range append(rec.refs, i) {
			seen[one] = true
		}
		rest = append(rest, rec.children...)
	}
	return slices.Collect(maps.Keys(seen)), nil
}
