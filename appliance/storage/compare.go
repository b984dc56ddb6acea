package storage

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/opencontainers/go-digest"
	"golang.org/x/sync/singleflight"

	"skerry.dev/skerry/appliance/lru"
	"skerry.dev/skerry/blobstore"
)

const (
	// comparedFor is the time for which a verified blob is not verified again, unless its file changes.
	comparedFor = time.Hour
	// comparedMax limits the number of verified blobs in memory.
	comparedMax = 4096
	// compareTimeout limits how long a client waits. Containerd gives up after 30 s, proxies after a minute.
	compareTimeout = 20 * time.Second
)

// A blobComparer verifies blobs of this node as soon as there is a reason for doubt, instead of at the next scrub.
// Reasons are a client that asks again for a blob that it got, and another node that got wrong bytes. It is safe for
// concurrent use.
type blobComparer struct {
	store   *Store
	good    lru.Cache[digest.Digest, lastComparison]
	running singleflight.Group
}

// A lastComparison is the last successful one of a blob.
type lastComparison struct {
	file blobstore.Info
	at   time.Time
}

func newBlobComparer(s *Store) *blobComparer {
	return &blobComparer{store: s, good: lru.New[digest.Digest, lastComparison](comparedMax)}
}

// Compare verifies the blob d. When it returns, the bytes are correct or in quarantine. In quarantine, the next reader
// gets the blob from another node or registry. If ctx ends or compareTimeout is over, Compare returns early, and the
// comparison continues in the background.
func (c *blobComparer) Compare(ctx context.Context, d digest.Digest) {
	late := time.NewTimer(compareTimeout)
	defer late.Stop()
	select {
	case <-c.begin(ctx, d):
	case <-late.C:
	case <-ctx.Done():
	}
}

// startComparison starts a comparison of d without waiting for it.
func (c *blobComparer) startComparison(ctx context.Context, d digest.Digest) { _ = c.begin(ctx, d) }

// begin starts a comparison of d, unless one is running or has succeeded lately. The result is readable when the
// comparison is over.
func (c *blobComparer) begin(ctx context.Context, d digest.Digest) <-chan singleflight.Result {
	done := make(chan singleflight.Result)
	close(done)
	file, err := c.store.Blobs.Stat(ctx, d)
	if err != nil {
		return done // the blob is not here, and is verified when it is fetched
	}
	if c.recentlyVerified(d, file) {
		return done
	}
	return c.running.DoChan(d.String(), func() (any, error) {
		if c.recentlyVerified(d, file) {
			return nil, nil //nolint:nilnil // the comparison for another caller has just ended
		}
		ctx := context.WithoutCancel(ctx) // other callers may wait for the result, too
		switch err := c.read(ctx, d); {
		case err == nil:
			c.good.Add(d, lastComparison{file, time.Now()})
		case errors.Is(err, blobstore.ErrDigest):
			c.store.Heal(ctx, d)
		case !errors.Is(err, blobstore.ErrNotFound):
			c.store.Log.WarnContext(ctx, "cannot compare a blob with its digest", "digest", d, "err", err)
		}
		return nil, nil //nolint:nilnil // the callers open the blob next
	})
}

// recentlyVerified reports whether this file of the blob d was verified lately.
func (c *blobComparer) recentlyVerified(d digest.Digest, file blobstore.Info) bool {
	last, known := c.good.Get(d)
	return known && last.file == file && time.Since(last.at) < comparedFor
}

// read verifies the bytes as a client gets them, which can come from the page cache. If they are wrong, it verifies the
// bytes on the disk.
func (c *blobComparer) read(ctx context.Context, d digest.Digest) error {
	f, err := c.store.Blobs.Open(ctx, d)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }() // it was only read
	v := d.Verifier()
	if _, err := io.Copy(v, f); err == nil && v.Verified() {
		return nil
	}
	return c.store.Blobs.Verify(ctx, d, nil)
}
