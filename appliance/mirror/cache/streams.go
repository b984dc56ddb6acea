package cache

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/kube/imagestream"
	"skerry.dev/skerry/meta"
)

// These are the timeouts for an answer of the Kubernetes cluster.
const (
	askStreamMax  = time.Second      // for a client that can do without the answer
	findStreamMax = 3 * time.Second  // for a client whose image only the answer of a slow cluster can name
	followMax     = 10 * time.Second // for the follower of image streams, and a client whom an upstream has rejected
)

// errStreamUnread is returned if the Kubernetes cluster did not return an image stream.
var errStreamUnread = errors.New("image stream not read")

// ImportTag imports the image that a tag names in the image stream repo, from the registry that has it.
func (c *Cache) ImportTag(ctx context.Context, repo meta.RepoName, tag meta.Tag) error {
	ctx, cancel := context.WithTimeout(ctx, importMax)
	defer cancel()
	return c.follow(ctx, followMax, repo, tag, "")
}

// importFromStream imports a manifest that a client asks for, if the image stream repo names it.
func (c *Cache) importFromStream(ctx context.Context, repo meta.RepoName, tag meta.Tag, d digest.Digest) error {
	if isRecent(&c.findFailed) || c.Kubernetes.Unavailable() {
		return meta.ErrNotFound
	}
	if tag != "" {
		refused, err := c.Meta.Refused(repo, tag)
		if err != nil {
			return err
		}
		if refused != "" { // the tag was deleted here; only the stream still has it
			return meta.ErrNotFound
		}
	}

	within := askStreamMax // if the API server is quick, a longer silence means that the server for streams hangs
	if c.Kubernetes.Slow() {
		within = findStreamMax
	}
	err := c.follow(ctx, within, repo, tag, d)
	if errors.Is(err, errStreamUnread) {
		c.findFailed.Store(time.Now().UnixNano())
		c.streamUnread(ctx, repo, err)
		return meta.ErrNotFound
	}
	return err
}

// follow imports the manifest that the image stream repo has under a tag, or under a digest if tag is empty. It returns
// errStreamUnread if the Kubernetes cluster does not return the stream within the given time.
func (c *Cache) follow(
	ctx context.Context, within time.Duration, repo meta.RepoName, tag meta.Tag, d digest.Digest,
) error {
	found, err := c.Kubernetes.Find(ctx, within, repo, tag, d)
	if errors.Is(err, meta.ErrNotFound) {
		return err
	}
	if err != nil {
		return fmt.Errorf("%w: %w", errStreamUnread, err)
	}
	w := ManifestImport{Repo: repo, Tag: tag, Digest: found.Digest, Named: found.Tag}
	if waiting, _ := c.Meta.MessagesOf(repo, found.Tag); tag == "" && len(waiting) > 0 {
		w.Named = "" // the tag has a newer change here, so a pull by digest must not move it
	}
	if err := c.importFound(ctx, w, found); err != nil || tag == "" {
		return err
	}
	return c.recheck(ctx, within, w)
}

// recheck updates the tag if the stream changed while its image was imported. The follower of image streams may have
// seen that change too early, when the tag did not exist here.
func (c *Cache) recheck(ctx context.Context, within time.Duration, w ManifestImport) error {
	now, err := c.Kubernetes.Names(ctx, within, w.Repo, w.Tag)
	if err != nil || now == w.Digest {
		return nil //nolint:nilerr // the import was right a moment ago
	}
	if now != "" && c.admission.MayDeny(w.Repo) {
		if v, err := c.admission.Image(w.Repo, now); err == nil && !v.Admitted() {
			return nil // the follower decides
		}
	}
	if now != "" && c.trustedCopy(ctx, w.Repo, w.Repo, w.Tag, now) != nil {
		return nil //nolint:nilerr // the follower reports it
	}
	err = c.Meta.FollowTag(ctx, meta.FollowTag{
		Repo: w.Repo, Tag: w.Tag, Digest: now, Was: w.Digest, Actor: importer,
	})
	if err == nil && now == "" {
		return meta.ErrNotFound
	}
	if errors.Is(err, meta.ErrNotFound) { // the new image is not imported yet
		return nil
	}
	return err
}

// importFound imports what a stream names: from a repository here if possible, else from its sources.
func (c *Cache) importFound(ctx context.Context, w ManifestImport, found imagestream.Found) error {
	origins := originsOf(w.Repo, found.Sources)
	promoted := found.Giver != "" && found.Giver != w.Repo
	imported := slices.ContainsFunc(origins, func(at meta.Origin) bool { return !c.Objects.Ours(at.Registry()) })
	if w.Tag != "" && imported && !promoted {
		if err := c.checkMove(ctx, w, origins); err != nil {
			return err
		}
	}
	if found.Giver != "" {
		if err := c.copyLocal(ctx, w, found.Giver); !errors.Is(err, meta.ErrNotFound) {
			return err
		}
	}
	w.Again = c.pruned(w.Repo, w.Digest)
	return c.ImportManifest(ctx, w, origins...)
}

// pruned reports whether a manifest was deleted only because nothing seemed to need it. Such a manifest may come back,
// because the pruner does not know the history of image streams.
func (c *Cache) pruned(repo meta.RepoName, d digest.Digest) bool {
	deleted, err := c.Meta.DeletedManifest(repo, d)
	return err == nil && deleted.Loose
}
