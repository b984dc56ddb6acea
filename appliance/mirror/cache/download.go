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
	if err := c.newDownload(ctx, rb, use).run(ctx, progress); err != nil {
		return err
	}
	return c.waitUntilStored(ctx, repo, d)
}

// A download fetches one blob, usually for a job. A pull may join the transfer, and must wait neither for a slot nor
// for the end of an outage. So a job takes its slot before the transfer exists, and starts another transfer after a
// failure. That one continues where the last one stopped.
type download struct {
	cache    *Cache
	blob     meta.RemoteBlob
	job      *remote.Shared // nil for a pull
	from     *replicate.Upstream
	withSlot func(ctx context.Context, repository string, request func(context.Context) error) error

	file io.ReadSeekCloser // of the last transfer
	read int64
}

func (c *Cache) newDownload(ctx context.Context, rb meta.RemoteBlob, use remote.Priority) *download {
	job := remote.Share(ctx)
	return &download{cache: c, blob: rb, job: job, from: c.sharedSource(rb, use, job), withSlot: c.Client.WithDownloadSlot}
}

// run fetches the blob, and waits for its file.
func (d *download) run(ctx context.Context, progress io.Writer) (err error) {
	follow := func(ctx context.Context) error { return blame(d.blob.Origin, d.follow(ctx, progress)) }
	attempt := func() (gained int64, err error) {
		before := d.read
		d.job.SetJoined(false)
		err = d.withSlot(ctx, d.cache.firstSource(ctx, d.blob.Origin), follow)
		return d.read - before, err
	}

	if d.job == nil { // the transfer repeats its requests itself
		err = follow(ctx)
	} else {
		err = new(remote.Retry).Transfer(ctx, attempt)
	}
	if err != nil {
		return err
	}
	return replicate.AwaitPublished(ctx, d.file)
}

// follow starts or joins a transfer, and reads it to its end.
func (d *download) follow(ctx context.Context, progress io.Writer) (err error) {
	if d.file, err = d.cache.Blobs.OpenFrom(ctx, d.blob.Blob, d.from); err != nil {
		return err
	}
	if _, err := d.file.Seek(d.read, io.SeekStart); err != nil {
		return errors.Join(err, d.file.Close())
	}

	n, err := io.Copy(io.MultiWriter(progress, d.job), d.file)
	d.read += n
	return errors.Join(err, d.file.Close())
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
