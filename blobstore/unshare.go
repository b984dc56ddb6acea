package blobstore

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/opencontainers/go-digest"
)

// unshareScope is the scope of the uploads of [Store.Unshare]. No repository has this name.
const unshareScope = "/unshare"

// Unshare replaces the file of a blob by a copy, so that a write through another hard link cannot damage the blob. It
// returns [ErrFull] if the copy would fill the disk above percent, and [ErrDigest] if the blob is damaged already.
//
// The copy is committed like an upload. So a crash leaves the old or the new file, and readers keep the file that they
// have opened. r limits the bytes per second and may be nil.
func (s *Store) Unshare(ctx context.Context, b Info, percent int, r *Rate) error {
	usage, err := s.Usage()
	if err != nil {
		return err
	}
	usage.Used += b.Size
	if bytes, files := usage.Above(percent); bytes > 0 || files > 0 {
		return fmt.Errorf("%w: a copy of blob %s would exceed %d %%", ErrFull, b.Digest, percent)
	}

	pin, err := s.Pin(ctx, b.Digest) // otherwise the copy could bring back a blob that was removed meanwhile
	if err != nil {
		return err
	}
	defer pin.Release()

	from, err := s.Open(ctx, b.Digest)
	if err != nil {
		return err
	}
	defer from.Close()

	u, err := s.Create(unshareScope, b.Digest.Algorithm(), b.Size)
	if err != nil {
		return err
	}
	if err := u.copyAndCommit(ctx, b.Digest, from, r); err != nil {
		return errors.Join(err, u.Cancel())
	}
	return nil
}

func (u *Upload) copyAndCommit(ctx context.Context, d digest.Digest, from io.Reader, r *Rate) error {
	for {
		n, err := u.ReadFrom(io.LimitReader(from, waitMax))
		if err != nil {
			return err
		}
		if n == 0 {
			break
		}
		if err := r.Wait(ctx, int(n)); err != nil {
			return err
		}
	}

	pin, err := u.Commit(ctx, d)
	pin.Release()
	return err
}
