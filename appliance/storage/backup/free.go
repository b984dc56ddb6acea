package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"path/filepath"
	"slices"

	"skerry.dev/skerry/appliance/plain"
)

// errDoubt is why nothing is removed while the clock may be wrong. A wrong clock can start backups too often, and they
// would push out the older points.
var errDoubt = errors.New("the clock of the registry may be wrong: see skerry status")

// free removes the points that are not kept, and then the blobs that neither a kept point nor the new one needs. If it
// cannot verify every point, it removes nothing.
func (a *addition) free(ctx context.Context) error {
	old, needed, err := a.plan(ctx)
	switch {
	case err != nil:
		return err
	case a.head.ClockInDoubt && len(old) > 0:
		return errDoubt
	case a.head.ClockInDoubt:
		return nil
	}
	for _, number := range old {
		if err := a.rename(pointPath(number), path.Join(dirIncoming, fmt.Sprint("old-", number))); err != nil {
			return err
		}
		a.Removed = append(a.Removed, number)
	}
	// tidy syncs the directory of the points first. So no removed point comes back without its blobs.
	if err := a.tidy(); err != nil {
		return err
	}
	for _, blobs := range []blobList{a.good, a.damaged} {
		if err := a.sweep(ctx, blobs, needed); err != nil {
			return err
		}
	}
	return nil
}

// plan returns the points to remove, the oldest first, and the blobs that stay. Beside the last points, it keeps the
// last one that was complete when it was made, and the last one whose blobs are all there now.
func (a *addition) plan(ctx context.Context) (old []int, needed blobList, err error) {
	points, err := a.points()
	if err != nil {
		return nil, nil, err
	}
	needed = maps.Clone(a.blobs)
	slices.Reverse(points)
	var hasComplete, hasWhole bool
	for i, p := range points {
		if err := ctx.Err(); err != nil {
			return nil, nil, err
		}
		blobs, err := a.verify(p)
		if inaccessible(err) {
			return nil, nil, err
		}
		if err != nil {
			return nil, nil, fmt.Errorf("snapshot %d is corrupt: check the disk, and run %s: %w", p.Number,
				plain.Command("rm", "-r", filepath.Join(a.path, pointPath(p.Number))), err)
		}
		complete := !hasComplete && len(p.info.Damaged) == 0
		whole := !hasWhole && len(a.good.lacks(blobs)) == 0
		hasComplete = hasComplete || complete
		hasWhole = hasWhole || whole
		if i < a.keep || complete || whole {
			maps.Copy(needed, blobs)
		} else {
			old = append(old, p.Number)
		}
	}
	slices.Reverse(old)
	return old, needed, nil
}

// sweep removes the blobs that are not needed, from the disk and from blobs.
func (a *addition) sweep(ctx context.Context, blobs, needed blobList) error {
	for d, size := range blobs {
		if _, ok := needed[d]; ok {
			continue
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := a.remove(blobPath(d)); err != nil {
			return err
		}
		if _, marked := a.damaged[d]; marked {
			if err := a.unmark(d); err != nil {
				return err
			}
		}
		delete(blobs, d)
		a.FreedBytes += size
	}
	return nil
}
