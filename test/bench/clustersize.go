package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"time"

	"skerry.dev/skerry/meta"
)

// sizing measures what an image costs the metadata, for the arithmetic in
// appliance/doc/sizing.md: images of two blobs that no other one has.
func (b *clusterBench) sizing(ctx context.Context) error {
	dir := filepath.Join(b.dir, "sizing")
	kind := skerryKind(b.program)
	o := clientOptions{TLS: true}
	s, err := start(ctx, kind, dir, o)
	if err != nil {
		return err
	}
	empty, err := dirBytes(filepath.Join(dir, "data", "meta"))
	if err == nil {
		err = s.plant(ctx, func(ctx context.Context, m *meta.Store) error {
			const pushers = 16 // large transactions would leave more free pages than pushes do
			return together(ctx, pushers, b.opts.Sizes.Images, func(ctx context.Context, i int) error {
				repo := fmt.Sprint("team/app-", i/100)
				image := newImage(9, i)
				err := errors.Join(plantBlob(ctx, m, repo, image.Config), plantBlob(ctx, m, repo, image.Layer))
				if err != nil {
					return err
				}
				return plantImage(ctx, m, repo, fmt.Sprint("v", i), image)
			})
		})
	}
	if err != nil {
		s.kill()
		return err
	}
	full, err := dirBytes(filepath.Join(dir, "data", "meta"))
	if err != nil {
		return err
	}
	if s, err = start(ctx, kind, dir, o); err != nil {
		return err
	}
	defer s.kill()
	if err := rest(ctx, idleRest); err != nil {
		return err
	}
	memory, err := resident(s.pid)
	if err != nil {
		return err
	}
	n := b.opts.Sizes.Images
	b.row(fmt.Sprintf("metadata of %s images of 2 blobs", count(n)),
		fmt.Sprintf("%d B an image on disk, %s resident, start %s", (full-empty)/int64(n), size(float64(memory)),
			short(s.took.Round(time.Millisecond))),
		"the same on each", "their size: see [sizing](../../appliance/doc/sizing.md)")
	return nil
}

// dirBytes is what the files under dir take of the disk's space.
func dirBytes(dir string) (sum int64, err error) {
	err = filepath.WalkDir(dir, func(_ string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		info, err := d.Info()
		if err == nil {
			sum += info.Size()
		}
		return err
	})
	return sum, err
}
