package meta

import (
	"slices"

	"github.com/opencontainers/go-digest"
)

// linksMax is how many links of a blob are read to find its origins.
const linksMax = 1000

// A RemoteBlob is a blob in a repository that came, or can come, from another registry.
type RemoteBlob struct {
	Blob
	Repo   RepoName
	Origin Origin
}

// RemoteBlob returns the origin of d in repo. others are the repositories that have fetched d from the same registry.
// It returns [ErrNotFound] if d has no origin in repo.
func (db *DB) RemoteBlob(repo RepoName, d digest.Digest) (c RemoteBlob, others []RemoteBlob, err error) {
	packed, err := appendDigest(nil, d)
	if err != nil {
		return c, nil, err
	}
	err = db.view(func(tx *txn) error {
		r, _ := findRepo(tx, repo)           // 0 if it is unknown
		i, _ := findID(tx, kindBlob, packed) // likewise
		link := bucket(tx, bucketLinks).Get(keyLink(i, r))
		if len(link) == 0 {
			return ErrNotFound
		}
		c, err = readClaim(tx, r, i, link)
		return err
	})
	if err != nil {
		return c, nil, err
	}
	all, err := db.RemoteBlobs(d)
	if err != nil {
		return c, nil, err
	}
	return c, slices.DeleteFunc(all, func(o RemoteBlob) bool {
		return o.Remote || o.Repo == repo || o.Origin.Insecure != c.Origin.Insecure ||
			o.Origin.Registry() != c.Origin.Registry()
	}), nil
}

// RemoteBlobs returns the repositories in which d has an origin. Those that have fetched the blob come first. It
// reads at most 1000 links of the blob.
func (db *DB) RemoteBlobs(d digest.Digest) (all []RemoteBlob, err error) {
	packed, err := appendDigest(nil, d)
	if err != nil {
		return nil, err
	}
	err = db.view(func(tx *txn) error {
		i, known := findID(tx, kindBlob, packed)
		if !known {
			return nil
		}
		looked := 0
		for k, v := range under(bucket(tx, bucketLinks), keyID(i)) {
			if looked++; looked > linksMax {
				return nil
			}
			if len(v) == 0 {
				continue
			}
			r, _ := parseRepo(k)
			c, err := readClaim(tx, r, i, v)
			if err != nil {
				return err
			}
			all = append(all, c)
		}
		return nil
	})
	slices.SortStableFunc(all, func(a, b RemoteBlob) int {
		switch {
		case a.Remote == b.Remote:
			return 0
		case b.Remote:
			return -1
		}
		return 1
	})
	return all, err
}

// readClaim returns the RemoteBlob of a link with a value.
func readClaim(tx *txn, r repoID, i id, v []byte) (c RemoteBlob, err error) {
	s, err := unpackSource(v)
	if err != nil {
		return c, err
	}
	repo, err := getRepo(tx, r)
	if err != nil {
		return c, err
	}
	rec, err := getBlob(tx, i)
	if err != nil {
		return c, err
	}
	c = RemoteBlob{Blob: rec.blob(), Repo: RepoName(repo.Name)}
	c.Remote = s.state == sourceClaimed
	c.Origin, err = repo.origin(s.origin)
	return c, err
}

// RemoteBeside returns the other blobs of the images that have d, if repo has only claims to them. These are the
// parts of the image that are not fetched yet.
func (db *DB) RemoteBeside(repo RepoName, d digest.Digest) (rest []RemoteBlob, err error) {
	packed, err := appendDigest(nil, d)
	if err != nil {
		return nil, err
	}
	err = db.view(func(tx *txn) error {
		r, err := findRepo(tx, repo)
		if err != nil {
			return err
		}
		i, _ := findID(tx, kindBlob, packed)
		all, err := siblingBlobs(tx, r, i)
		if err != nil {
			return err
		}
		for _, ref := range all {
			link := bucket(tx, bucketLinks).Get(keyLink(ref, r))
			if ref == i || !claimed(link) {
				continue
			}
			c, err := readClaim(tx, r, ref, link)
			if err != nil {
				return err
			}
			rest = append(rest, c)
		}
		return nil
	})
	return rest, err
}

// siblingBlobs returns the blobs of all manifests of r that refer to blob i.
func siblingBlobs(tx *txn, r repoID, i id) (all []id, err error) {
	var refs []id
	for _, v := range under(bucket(tx, bucketManifests), keyRepo(r)) {
		if refs, err = unpackRefs(v, refs[:0]); err != nil {
			return nil, err
		}
		if _, has := slices.BinarySearch(refs, i); has {
			all = append(all, refs...)
		}
	}
	slices.Sort(all)
	return slices.Compact(all), nil
}

// ChildOrigin returns the origin of a manifest that an index of repo lists, but that repo does not have. It returns
// [ErrNotFound] if there is no known origin.
func (db *DB) ChildOrigin(repo RepoName, d digest.Digest) (o Origin, err error) {
	packed, err := appendDigest(nil, d)
	if err != nil {
		return o, err
	}
	err = db.view(func(tx *txn) error {
		r, err := findRepo(tx, repo)
		if err != nil {
			return ErrNotFound
		}
		for _, v := range under(bucket(tx, bucketChildren), keySubject(r, packed)) {
			at, has, err := unpackChild(v)
			if err != nil {
				return err
			}
			if !has {
				continue
			}
			rec, err := getRepo(tx, r)
			if err != nil {
				return err
			}
			o, err = rec.origin(at)
			return err
		}
		return ErrNotFound
	})
	return o, err
}
