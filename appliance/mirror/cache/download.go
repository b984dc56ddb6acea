package cache

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/mirror/delta/exchange"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/storage/replicate"
	"skerry.dev/skerry/meta"
)

// keptMax is how long a download waits until its stored blob is recorded in the metadata.
const keptMax = 30 * time.Second

// Download stores a blob of an imported image, unless it is here already. It writes the bytes to progress while they
// arrive, and returns when the metadata records the blob as stored.
func (c *Cache) Download(
	ctx context.Context, repo meta.RepoName, d digest.Digest, use remote.Priority, progress io.Writer,
) error {
	rb, here, err := c.claim(ctx, repo, d)
	if err != nil || here {
		return err
	}
	if err := c.download(ctx, rb, c.source(rb, use), progress); err != nil {
		return err
	}
	return c.waitUntilStored(ctx, repo, d)
}

// download fetches a blob, and waits for its file. A pull may join the transfer, and must wait neither for a slot nor
// for the end of an outage. So a job takes its slot before the transfer exists, and starts another transfer after a
// failure. That one continues where the last one stopped.
func (c *Cache) download(ctx context.Context, rb meta.RemoteBlob, from *replicate.Upstream, progress io.Writer) error {
	from.OfJob = remote.InJob(ctx)
	var f io.ReadSeekCloser
	var read int64
	follow := func(ctx context.Context) (err error) {
		if f, err = c.Blobs.OpenFrom(ctx, rb.Blob, from); err != nil {
			return blame(rb.Origin, err)
		}
		var n int64
		if _, err = f.Seek(read, io.SeekStart); err == nil {
			n, err = io.Copy(progress, f)
		}
		read += n
		return blame(rb.Origin, errors.Join(err, f.Close()))
	}
	for retry := new(remote.Retry); ; {
		before := read
		err := c.Client.WithDownloadSlot(ctx, c.firstSource(ctx, rb.Origin), follow)
		if err == nil {
			return replicate.AwaitPublished(ctx, f)
		}
		resume := func(why error) bool { return retry.Resume(ctx, read-before, why) }
		if !from.OfJob || !anyFailure(err, resume) {
			return err
		}
	}
}

// firstSource returns the repository that is asked first for the blobs of an origin: a mirror, or the origin itself.
func (c *Cache) firstSource(ctx context.Context, at meta.Origin) string {
	for _, name := range c.mirrors.all(ctx).Of(at.Name, false) {
		if !c.Objects.Ours(hostOf(name)) {
			return name
		}
	}
	return at.Name
}

// An Order says which earlier images of a job must be here before the download of a blob begins.
type Order int

const (
	// Unordered is for small blobs, and for links without limits.
	Unordered Order = iota
	// AfterRepository is for a layer that may come as a delta, which needs an older layer of its repository.
	AfterRepository
	// AfterAll is for a layer on a link with limits. Concurrent layers would only delay the first image, or use up the
	// budget without completing any.
	AfterAll
)

// OrderOf returns the order for a blob of this size.
func (c *Cache) OrderOf(ctx context.Context, at meta.Origin, size int64) Order {
	switch {
	case c.Inbound.Strains(size), c.Links.measure(hostOf(c.firstSource(ctx, at))).Strains(size):
		return AfterAll
	case c.Deltas != nil && size >= exchange.LayerMin && c.deltaSource(ctx, at) != "":
		return AfterRepository
	}
	return Unordered
}

// waitUntilStored waits until the metadata records a downloaded blob as stored. It fails if the disk had no room: then
// a client could read the blob, but nothing was stored.
func (c *Cache) waitUntilStored(ctx context.Context, repo meta.RepoName, d digest.Digest) error {
	ctx, cancel := context.WithTimeout(ctx, keptMax)
	defer cancel()
	for {
		changed := c.Meta.Changed()
		// A shared transfer is recorded only for the repository that began it. claim gives the blob to the others.
		if _, here, err := c.claim(ctx, repo, d); err != nil || here {
			return err
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("blob %s was downloaded but not stored; see the log of this node", d)
		case <-changed:
		}
	}
}
