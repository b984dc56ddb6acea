package replicate

import (
	"context"
	"errors"
	"io"

	"github.com/opencontainers/go-digest"
)

// OpenStored is like [Store.OpenOnce], but never contacts an upstream.
func (s *Store) OpenStored(ctx context.Context, d digest.Digest) (io.ReadSeekCloser, error) {
	f, absent := s.r.cfg.Bytes.Open(ctx, d)
	if !notHere(absent) {
		return f, absent
	}
	c, found, err := s.find(d, absent)
	if err != nil {
		return nil, errors.Join(err, absent)
	}
	if !found || !s.r.heldByOthers(c) {
		return nil, absent
	}
	return s.r.openStream(ctx, c, nil, 0)
}
