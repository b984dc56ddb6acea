package replicate

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/meta"
)

// reconcile compares the metadata with the disk of this node, by names and sizes; a scrub compares the content. It
// reports missing blobs as lost, and fetches them again. It records blobs that have no record because of a crash.
// disk is the present generation of the disk.
func (r *Replicator) reconcile(ctx context.Context, disk uint64) error {
	unread, err := r.findLost(ctx)
	if err != nil {
		return fmt.Errorf("find lost blobs: %w", err)
	}
	r.scans.searched.Store(disk)

	if unread != nil {
		return fmt.Errorf("find lost blobs: %w", unread)
	}
	if err := r.adopt(ctx); err != nil {
		return fmt.Errorf("find blobs without a record: %w", err)
	}
	return nil
}

// findLost reports the blobs that this node should hold and that are not on the disk. One bad directory must not
// discredit all copies of this node. So findLost skips blobs for which the disk returns an error, and returns such an
// error as unread. It fails if they are most of a page, and more than a few.
func (r *Replicator) findLost(ctx context.Context) (unread, err error) {
	const few = 8
	self := r.cfg.Self()
	seen := TakeInventory(ctx, r.cfg.Meta, r.cfg.Bytes)

	for after := uint64(0); ; {
		page, err := r.cfg.Meta.CopiesAfter(after, scanPage)
		if err != nil || len(page) == 0 {
			return unread, err
		}
		after = page[len(page)-1].ID
		page = slices.DeleteFunc(page, func(c meta.BlobCopies) bool { return !slices.Contains(c.Holders, self) })
		failuresMax := max(few, len(page)/2)
		page = slices.DeleteFunc(page, func(c meta.BlobCopies) bool { return seen.Has(c.ID) })

		var lost []digest.Digest
		failures := 0
		for _, c := range page {
			if err := ctx.Err(); err != nil {
				return nil, err
			}
			there, err := r.hasCompleteCopy(ctx, c)
			if err != nil {
				unread = err
				failures++
			} else if !there {
				lost = append(lost, c.Digest)
			}
			if failures > failuresMax {
				return nil, unread
			}
		}

		if err := r.Lost(ctx, lost); err != nil {
			return nil, err
		}
	}
}

// hasCompleteCopy reports whether c is on this disk with the right size.
func (r *Replicator) hasCompleteCopy(ctx context.Context, c meta.BlobCopies) (bool, error) {
	info, err := r.cfg.Bytes.Stat(ctx, c.Digest)
	if errors.Is(err, blobstore.ErrNotFound) {
		return false, nil
	}
	return err == nil && info.Size == c.Size, err
}

// Lost must be called with blobs that this node should hold, but that are missing or damaged here. It removes this node
// from their holders. The blobs are fetched again from other nodes, or else from the registries that they came from.
// A blob for which the disk returns an error is not lost, so this node remains its holder.
func (r *Replicator) Lost(ctx context.Context, ds []digest.Digest) error {
	ds = r.replaceUnreadable(ctx, ds)
	if len(ds) == 0 {
		return nil
	}
	if r.alone() {
		return r.refetchFromUpstreams(ctx, ds...)
	}
	if _, err := r.cfg.Meta.DropHolder(ctx, r.cfg.Self(), ds, meta.Lost{}); err != nil {
		return fmt.Errorf("record lost blobs: %w", err)
	}
	copies, err := r.cfg.Meta.Copies(ds...)
	if err != nil {
		return fmt.Errorf("find other copies: %w", err)
	}
	r.arrived.addToHolders(copies)
	r.metrics.lost.Add(float64(len(copies)))
	v := r.currentView()
	for _, c := range copies {
		// A push may have restored the blob in the meantime.
		if pin, err := r.pinIfPresent(ctx, c); err == nil {
			r.announced.add(ctx, c.Digest, pin, true)
			continue
		}
		if c.Elsewhere {
			r.log.WarnContext(ctx, "last copy of a blob lost, fetching it from its upstream again", "digest", c.Digest)
			if err := r.refetchFromUpstreams(ctx, c.Digest); err != nil {
				return err
			}
			continue
		}
		if len(c.Holders) == 0 {
			r.log.ErrorContext(ctx, "last copy of a blob lost: push the blob again, or restore a backup", "digest", c.Digest)
			continue
		}
		r.log.WarnContext(ctx, "copy of a blob lost", "digest", c.Digest, "copies", len(c.Holders))
		switch wanted := slices.Contains(v.wanted(c), v.self); {
		case wanted && v.canStore(c):
			r.transfers.want(c, classRepair)
		case !wanted: // the copy belongs on another node, whose next scan may be an hour away
			r.hint(c, v.lacking(c, r.health.failed))
		}
	}
	return nil
}

// adopt records blobs that are on this disk and in the metadata, if this node is not recorded as their holder.
func (r *Replicator) adopt(ctx context.Context) error {
	if !r.currentView().storesBlobs() {
		return nil
	}
	self := r.cfg.Self()
	var found []digest.Digest
	record := func() error {
		copies, err := r.cfg.Meta.Copies(found...)
		found = found[:0]
		for _, c := range copies {
			if slices.Contains(c.Holders, self) {
				continue
			}
			if pin, err := r.pinIfPresent(ctx, c); err == nil {
				r.announced.add(ctx, c.Digest, pin, false)
			}
		}
		return err
	}
	for info, err := range r.cfg.Bytes.Unsorted(ctx) {
		if err == nil {
			err = ctx.Err()
		}
		if err != nil {
			return err
		}
		if found = append(found, info.Digest); len(found) == scanPage {
			if err := record(); err != nil {
				return err
			}
		}
	}
	return record()
}
