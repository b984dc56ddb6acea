package importer

import (
	"context"
	"errors"
	"fmt"
	"slices"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
	"golang.org/x/sync/errgroup"

	"skerry.dev/skerry/appliance/mirror/cache"
	"skerry.dev/skerry/appliance/oci/graph"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/meta"
)

// fetchBlobs downloads the blobs of the image, for several platforms at once. A part with a blob that the origin has
// lost becomes a gap.
func (i *imageTransfer) fetchBlobs(ctx context.Context) error {
	nodes := slices.Clone(i.graph.Nodes)
	gaps := make([]error, len(nodes))
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(remote.RequestsMax)
	for at, n := range nodes {
		blobs := i.linkedBlobs(n)
		g.Go(func() error {
			err := i.blobs(ctx, blobs)
			lostPart := lost(err) && n.Parent != ""
			blockedAttachment := remote.Blocked(err) && n.Attached
			ofFailedMirror := remote.MayExistElsewhere(err) && n.Attached && ctx.Err() == nil
			if lostPart || blockedAttachment || ofFailedMirror {
				gaps[at] = err
				return nil
			}
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	for at, why := range gaps {
		if why != nil {
			i.graph.Remove(nodes[at], why)
		}
	}
	return i.graph.Hollow()
}

// linkedBlobs returns the blobs of a stored manifest. Its optional blobs are linked if the origin has them. The others
// are marked in the graph.
func (i *imageTransfer) linkedBlobs(n graph.Node) []ocispec.Descriptor {
	blobs := slices.Clone(n.Blobs)
	for _, b := range n.Optional {
		if _, err := i.Meta.Blob(i.repo, b.Digest); meta.Absent(err) {
			i.graph.MarkAbsent(n, b, graph.ErrAbsent)
		} else {
			blobs = append(blobs, b)
		}
	}
	return blobs
}

// blobs fetches the blobs that are not here yet, several at a time.
func (i *imageTransfer) blobs(ctx context.Context, all []ocispec.Descriptor) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(remote.RequestsMax)
	for _, d := range all {
		b, err := i.Meta.Blob(i.repo, d.Digest)
		if err != nil {
			return errors.Join(fmt.Errorf("blob %s: %w", d.Digest, err), g.Wait())
		}
		if !b.Remote {
			continue
		}
		if _, counted := i.announced.LoadOrStore(b.Digest, true); !counted {
			i.count(0, b.Size)
		}
		g.Go(func() error { return i.blob(ctx, b) })
	}
	return g.Wait()
}

// blob fetches a blob from the origin and stores it. A layer that several images share comes once, also for several
// repositories: the others wait, and then find it here.
func (i *imageTransfer) blob(ctx context.Context, b meta.Blob) error {
	if err := i.awaitEarlier(ctx, i.Cache.OrderOf(ctx, i.at, b.Size)); err != nil {
		return err
	}
	unlock, err := i.downloads.Lock(ctx, downloadKey{i.at.Registry(), b.Digest, i.use})
	if err != nil {
		return err
	}
	defer unlock()
	if now, err := i.Meta.Blob(i.repo, b.Digest); err == nil && !now.Remote {
		return nil
	}
	return i.Cache.Download(ctx, i.repo, b.Digest, i.use, countingWriter{&i.runReport})
}

// awaitEarlier waits for the images that must come first.
func (i *imageTransfer) awaitEarlier(ctx context.Context, order cache.Order) error {
	switch order {
	case cache.Unordered:
	case cache.AfterAll:
		return remote.AwaitTurn(ctx)
	case cache.AfterRepository:
		for _, fetched := range i.earlier {
			if err := wait.Closed(ctx, fetched); err != nil {
				return err
			}
		}
	}
	return nil
}
