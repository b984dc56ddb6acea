package gc

import (
	"context"
	"errors"
	"fmt"

	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/blobstore"
)

// Blobs from old loads can be hard links to the user's files. A write to such a file damages the blob (I1), so
// the scrub gives these blobs files of their own.

// linkedBlobs counts the blobs that have a second hard link after a scrub.
type linkedBlobs struct{ count, bytes int64 }

func (l *linkedBlobs) add(b blobstore.Info) {
	if b.Linked {
		l.count++
		l.bytes += b.Size
	}
}

// unshare copies a blob that has a second hard link, if the disk stays below disk-low. It returns the new state of the
// blob. A failure does not stop the scrub, because the blob is as usable as before.
func (g *Collector) unshare(ctx context.Context, b blobstore.Info, rate *blobstore.Rate) blobstore.Info {
	disk, local := g.Storage.Blobs.(*blobstore.Store)
	if !b.Linked || !local {
		return b
	}
	if keep, err := g.keeps(b.Digest); err != nil || !keep { // a copy would make an orphan young again
		b.Linked = err != nil
		return b
	}

	err := disk.Unshare(ctx, b, g.Settings.DiskLow, rate)
	switch {
	case err == nil, errors.Is(err, blobstore.ErrNotFound):
		b.Linked = false
	case errors.Is(err, blobstore.ErrDigest): // the verification moves the blob to the quarantine
		b.Linked = false
	case !errors.Is(err, blobstore.ErrFull) && ctx.Err() == nil:
		g.Log.WarnContext(ctx, "cannot copy hard-linked blob", "digest", b.Digest, "err", err)
	}
	return b
}

func (g *Collector) linkedProblems() []problem.Problem {
	l := g.linked.Load()
	if l == nil || l.count == 0 {
		return nil
	}

	return problem.BlobsLinked.If(fmt.Sprintf("The last scrub has left %d of them, with %s. It copies them only while "+
		"the disk stays below disk-low. Delete the directories that you have loaded, without overwriting their files, "+
		"or free space. Then run on that node: skerry scrub", l.count, human.Size(l.bytes)))
}
