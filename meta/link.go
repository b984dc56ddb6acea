package meta

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/opencontainers/go-digest"
)

// mountBlob is the command behind [Store.MountBlob].
type mountBlob struct {
	stamp
	Repo   string `cbor:"4,keyasint"`
	From   string `cbor:"5,keyasint"`
	Digest []byte `cbor:"6,keyasint"`
}

type mountBlobReply struct {
	Size  int64 `cbor:"1,keyasint"`
	Lease int64 `cbor:"2,keyasint"`
}

// MountBlob links a blob of the repository from also in repo, and renews its lease. It returns [ErrNotFound] if from
// does not have the blob when the command is applied.
func (s *Store) MountBlob(ctx context.Context, repo, from RepoName, d digest.Digest, actor string) (Blob, error) {
	packed, err := appendDigest(nil, d)
	if err != nil {
		return Blob{}, err
	}
	var reply mountBlobReply
	c := mountBlob{s.stamp(actor), string(repo), string(from), packed}
	if err := s.propose(ctx, c, &reply); err != nil {
		return Blob{}, fmt.Errorf("mount blob %s from %s in %s: %w", d, from, repo, err)
	}
	return Blob{Digest: d, Size: reply.Size, Lease: time.UnixMilli(reply.Lease)}, nil
}

// ShareBlob gives repo a blob that it only claims, because from has fetched it from the same registry. It returns
// [ErrNotFound] if from does not have the blob any more.
func (s *Store) ShareBlob(ctx context.Context, repo, from RepoName, d digest.Digest) error {
	packed, err := appendDigest(nil, d)
	if err != nil {
		return err
	}
	c := mountBlob{s.stamp(""), string(repo), string(from), packed}
	c.Grace = 0 // no client relies on this blob
	if err := s.propose(ctx, c, nil); err != nil {
		return fmt.Errorf("share blob %s of %s with %s: %w", d, from, repo, err)
	}
	return nil
}

func (c *commandTx) mountBlob(cmd *mountBlob) (any, error) {
	if !validRepoName(cmd.Repo) || !validRepoName(cmd.From) || !validPacked(cmd.Digest) {
		return nil, ErrName
	}
	from, err := findRepo(c.tx, RepoName(cmd.From))
	if err != nil {
		return nil, ErrNotFound
	}
	i, known := findID(c.tx, kindBlob, cmd.Digest)
	if !known || !owned(c.tx, i, from) {
		return nil, ErrNotFound
	}
	if err := c.renewLease(i, cmd.Grace); err != nil {
		return nil, err
	}
	r, err := c.ensureRepo(RepoName(cmd.Repo))
	if err != nil {
		return nil, err
	}
	s, err := c.mounted(i, r)
	if err == nil {
		err = c.linkFrom(i, r, s)
	}
	if err != nil {
		return nil, err
	}
	rec, err := getBlob(c.tx, i)
	return mountBlobReply{rec.size, rec.lease}, err
}

// mounted returns the source of blob i in r after a mount. If r has a claim, the blob can be fetched again from its
// origin. Otherwise it counts as pushed.
func (c *commandTx) mounted(i id, r repoID) (s source, err error) {
	if on, err := c.evicts(); err != nil || !on {
		return s, err
	}
	s, err = unpackSource(bucket(c.tx, bucketLinks).Get(keyLink(i, r)))
	if s.state == sourceClaimed {
		s.state = sourceFetched
	}
	return s, err
}

// unlinkBlob is the command behind [Store.UnlinkBlob].
type unlinkBlob struct {
	stamp
	Repo   string `cbor:"4,keyasint"`
	Digest []byte `cbor:"5,keyasint"`
}

// UnlinkBlob removes the blob from repo; its bytes stay for the grace. It returns [ErrNotFound] if repo does not have
// the blob, and [ErrRepositoryUnknown] if there is no such repository. It returns [ErrConflict] if a manifest of repo
// refers to the blob (I2).
//
// There are no reference counts, so UnlinkBlob reads the references of every manifest in the repository. That takes
// about 0.1 ms per thousand manifests (BenchmarkUnlinkBlob).
func (s *Store) UnlinkBlob(ctx context.Context, repo RepoName, d digest.Digest, actor string) error {
	packed, err := appendDigest(nil, d)
	if err != nil {
		return err
	}
	c := unlinkBlob{s.stamp(actor), string(repo), packed}
	if err := s.propose(ctx, c, nil); err != nil {
		return fmt.Errorf("unlink blob %s from %s: %w", d, repo, err)
	}
	return nil
}

func (c *commandTx) unlinkBlob(cmd *unlinkBlob) (any, error) {
	r, err := findRepo(c.tx, RepoName(cmd.Repo))
	if err != nil {
		return nil, err
	}
	i, known := findID(c.tx, kindBlob, cmd.Digest)
	if !known || !owned(c.tx, i, r) { // a claim must stay, because a manifest that is undeleted needs it
		return nil, ErrNotFound
	}
	if used, err := refersTo(c.tx, r, i); err != nil {
		return nil, err
	} else if used {
		return nil, ErrConflict
	}
	if err := c.renewLease(i, cmd.Grace); err != nil {
		return nil, err
	}
	return nil, c.unlink(i, r)
}

// unlink removes a link. If the repository is then empty, it is removed too.
func (c *commandTx) unlink(i id, r repoID) error {
	c.touch(i)
	if err := bucket(c.tx, bucketLinks).Delete(keyLink(i, r)); err != nil {
		return err
	}
	if err := c.countLinks(r, -1); err != nil {
		return err
	}
	return c.forgetIfEmpty(r)
}

// refersTo reports whether a manifest of the repository refers to blob i.
func refersTo(tx *txn, r repoID, i id) (bool, error) {
	var refs []id
	for _, v := range under(bucket(tx, bucketManifests), keyRepo(r)) {
		var err error
		if refs, err = unpackRefs(v, refs[:0]); err != nil {
			return false, err
		}
		if _, found := slices.BinarySearch(refs, i); found {
			return true, nil
		}
	}
	return false, nil
}
