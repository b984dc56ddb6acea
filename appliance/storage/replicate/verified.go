package replicate

import (
	"context"
	"fmt"
	"io"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/blobstore"
)

// OpenHeld is like Open, but reads a blob of other nodes directly from the disk of a holder, which has verified the
// blob. The first read is expected at off. If no node holds the blob, it comes from an upstream, and the caller must
// call AwaitVerified of the result.
func (s *Store) OpenHeld(ctx context.Context, d digest.Digest, off int64) (io.ReadSeekCloser, error) {
	f, err := s.r.cfg.Bytes.Open(ctx, d)
	if !notHere(err) {
		return f, err
	}
	c, from, err := s.sources(ctx, d, err)
	switch {
	case err != nil:
		return nil, err
	case from != nil:
		return s.r.openAway(ctx, c, from, 0)
	}
	return s.r.openStream(ctx, c, nil, off)
}

// An unverifiedBlob may give bytes to its reader before their digest was compared.
type unverifiedBlob interface {
	// AwaitVerified returns nil when all bytes that can be read were compared with the digest. The caller must not have
	// read before.
	AwaitVerified() error
}

// AwaitVerified implements unverifiedBlob.
func (r *transferReader) AwaitVerified() error {
	for r.other == nil {
		// The last byte can be read only after the comparison.
		_, wait, err := r.tr.readAt(make([]byte, 1), max(0, r.tr.copies.Size-1))
		switch {
		case err == io.EOF, err == nil && wait == nil: //nolint:errorlint // io.Reader: the end is this very value
			r.instead = func(err error, _ int64) (io.ReadSeekCloser, error) { return nil, err } // no other bytes
			return nil
		case err != nil:
			if r.other, err = r.instead(err, r.off); err != nil {
				return err
			}
			continue
		}
		select {
		case <-wait:
		case <-r.done:
			return r.cause()
		}
	}
	if other, is := r.other.(unverifiedBlob); is {
		return other.AwaitVerified()
	}
	return nil
}

// AwaitVerified implements unverifiedBlob. The bytes of an upstream cannot be verified first, because a stream keeps
// nothing.
func (r *remoteReader) AwaitVerified() error {
	if r.foreign {
		return fmt.Errorf("store blob %s to verify it: %w", r.copies.Digest, blobstore.ErrFull)
	}
	return nil
}
