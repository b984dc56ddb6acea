package object

import (
	"context"
	"errors"
	"fmt"
	"iter"

	"github.com/distribution/distribution/v3/registry/storage/driver"

	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/blobstore/object/backend"
)

// All is [blobstore.Store.All]. It keeps one page of names in memory.
func (s *Store) All(ctx context.Context) iter.Seq2[blobstore.Info, error] {
	return func(yield func(blobstore.Info, error) bool) {
		for o, err := range s.walk(ctx, blobsDir) {
			var info blobstore.Info
			if err == nil {
				info, err = blobInfo(o)
			}
			if err != nil {
				err = fmt.Errorf("list blobs: %w", err)
			}
			if !yield(info, err) {
				return
			}
		}
	}
}

// Unsorted is [Store.All], because a bucket has no better order.
func (s *Store) Unsorted(ctx context.Context) iter.Seq2[blobstore.Info, error] { return s.All(ctx) }

func blobInfo(o driver.FileInfo) (blobstore.Info, error) {
	d, ok := parseBlobPath(o.Path())
	if !ok {
		return blobstore.Info{}, fmt.Errorf("%s is not a blob", o.Path())
	}
	return blobstore.Info{Digest: d, Size: o.Size(), Time: wholeSeconds(o.ModTime())}, nil
}

// walk iterates over the objects below dir, sorted by name. An error ends the iteration.
func (s *Store) walk(asked context.Context, dir string) iter.Seq2[driver.FileInfo, error] {
	return func(yield func(driver.FileInfo, error) bool) {
		err := s.list(asked, dir, func(o driver.FileInfo) bool { return yield(o, nil) })
		if err != nil {
			yield(nil, err)
		}
	}
}

// list calls each for every object below dir until each returns false.
func (s *Store) list(asked context.Context, dir string, each func(driver.FileInfo) bool) (err error) {
	defer s.metrics.observe("list", &err)()
	ctx, p := watch(asked, s.cfg.StallTimeout)
	defer p.end()
	enough := false
	err = s.backend.Walk(ctx, dir, func(o driver.FileInfo) error {
		if o.IsDir() {
			return nil
		}
		p.suspend()
		enough = enough || !each(o)
		p.step(s.cfg.StallTimeout)
		if enough {
			return driver.ErrFilledBuffer
		}
		return nil
	})
	if enough || backend.Missing(err) {
		return nil
	}
	if err = s.explain(asked, err); errors.Is(err, blobstore.ErrNotFound) {
		return nil
	}
	return err
}
