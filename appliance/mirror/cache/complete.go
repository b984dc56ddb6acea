package cache

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/opencontainers/go-digest"
	"golang.org/x/sync/errgroup"

	"skerry.dev/skerry/appliance/cluster/peer"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/meta"
)

var (
	errNoCopy      = errors.New("no other repository has the layer from this upstream")
	errDiskTooFull = errors.New("the disk is so full that cached layers are evicted")
)

// Completer returns the name of the node that must call [Cache.Complete] for repo, or "" for this node. That node also
// does the other downloads of repo, so they share their transfers and the limits of their link.
func (c *Cache) Completer(repo meta.RepoName) string {
	id := c.fetcher(repo)
	if of, is := c.cached(repo); is && of.mirrored() {
		if leader, known := c.Leadership.Leader(); known && leader.Role == meta.RoleFull {
			id = leader.ID
		}
	}
	for _, n := range c.Nodes.Others() {
		if n.ID == id {
			return n.Name
		}
	}
	return ""
}

// Complete stores a blob of an imported image that no client has read. It shares the copy of another repository under
// the conditions of a pull (I7). Otherwise, if download is set, it downloads the blob with the lowest priority. It
// contacts no upstream outside the windows of its link, or beyond the budget. A download continues after ctx ends.
func (c *Cache) Complete(ctx context.Context, repo meta.RepoName, d digest.Digest, download bool) error {
	rb, others, err := c.Meta.RemoteBlob(repo, d)
	switch {
	case c.isStored(repo, d):
		return nil
	case err != nil:
		return err
	case len(others) == 0 && !download:
		return errNoCopy
	}
	if sameOrigin(others, rb) < 0 {
		if err := c.Links.closed(rb.Origin.Name); err != nil {
			return err
		}
	}
	if _, here, err := c.claim(ctx, repo, d); err != nil || here {
		return err
	}
	if !download {
		return errNoCopy
	}
	if c.Evictor.Excess() != (peer.Excess{}) {
		return errDiskTooFull
	}
	return c.Download(ctx, repo, d, remote.ForMirror, io.Discard)
}

// FetchForScan starts the downloads of the layers of an image whose pull waits for the scan. They follow the rules of a
// pull, unlike those of [Cache.Complete]. They outlast the request, because its client waits only some seconds.
func (c *Cache) FetchForScan(repo meta.RepoName, d digest.Digest) {
	if len(c.absentLayers(repo, d)) > 0 {
		c.awaited.add(repoManifest{repo, d})
	}
}

func (c *Cache) absentLayers(repo meta.RepoName, d digest.Digest) (all []digest.Digest) {
	m, _ := c.Meta.Manifest(repo, d) // the pull reports the error
	for _, l := range manifest.Stored(m.Payload).Layers {
		if b, err := c.Meta.Blob(repo, l.Digest); err == nil && b.Remote {
			all = append(all, l.Digest)
		}
	}
	return all
}

// fetchAwaited downloads the absent layers of an image. After a failure, the next pull tries again.
func (c *Cache) fetchAwaited(ctx context.Context, image repoManifest) {
	const layersAtOnce = 3 // like containerd
	var g errgroup.Group
	g.SetLimit(layersAtOnce)
	for _, d := range c.absentLayers(image.repo, image.digest) {
		g.Go(func() error { return c.Download(ctx, image.repo, d, remote.ForClient, io.Discard) })
	}
	if err := g.Wait(); err != nil && ctx.Err() == nil {
		c.Log.WarnContext(ctx, "cannot fetch an image for its scan", "repo", image.repo, "digest", image.digest, "err", err)
	}
}

// closed returns why the registry of a repository must not be contacted in the background now, or nil.
func (l *Links) closed(repository string) error {
	if err := l.refuses(repository); err != nil {
		return err
	}
	opens := l.cfg.Inbound.State().Opens
	if link := l.To(hostOf(repository)); link != nil {
		opens = max(opens, link.State().Opens)
	}
	if opens > 0 {
		return fmt.Errorf("the windows or the budget of the link allow no background download for %s",
			human.Remaining(opens))
	}
	return nil
}
