package blobstore

import (
	"errors"
	"fmt"

	"github.com/google/uuid"
	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/fips"
)

// stagedVersion is the UUID version of ids that are derived from a digest. Other ids are random.
const stagedVersion = 5

// Stage is [Store.Create] for an upload whose digest is known. If the scope has an earlier upload of d that ended
// with [Upload.Close], Stage continues it, even after a restart; see [Upload.Size]. The bytes of the earlier upload
// are not verified, and a power loss may have changed them. Stage returns [ErrBusy] if another request is using that
// upload.
func (s *Store) Stage(scope string, d digest.Digest, size int64) (*Upload, error) {
	if err := d.Validate(); err != nil {
		return nil, fmt.Errorf("stage blob: %w", err)
	}
	var id uuid.UUID
	fips.Identifiers.Run(func() { id = uuid.NewSHA1(uuid.Nil, []byte(d)) })
	key, _ := parseUploadKey(scope, id.String()) // the UUID always has the required form
	u, err := s.Resume(scope, key.id())
	if err == nil && u.Size() <= size {
		if err = u.Expect(size - u.Size()); err == nil {
			return u, nil
		}
		return nil, errors.Join(err, u.Close())
	}
	if err == nil {
		err = errors.Join(ErrNotFound, u.Cancel())
	}
	if !errors.Is(err, ErrNotFound) {
		return nil, err
	}
	return s.create(key, d.Algorithm(), size)
}

// Yield ends an upload that failed because the disk is full. An upload from Stage keeps its bytes, as with
// [Upload.Close], unless the disk is critical; the caller is expected to continue it later. Any other upload is
// cancelled.
func (u *Upload) Yield() error {
	id, err := uuid.Parse(u.ID())
	if err != nil || id.Version() != stagedVersion {
		return u.Cancel()
	}
	if err := u.trim(); err != nil { // frees space that was allocated but not used
		return errors.Join(err, u.Cancel())
	}
	if usage, err := u.store.Usage(); err != nil || usage.State == Critical {
		return errors.Join(err, u.Cancel())
	}
	return u.Close()
}
