package catalog

import (
	"context"
	"fmt"
	"log/slog"
	"unique"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/lru"
	"skerry.dev/skerry/meta"
)

// Config is what a [Catalog] needs.
type Config struct {
	Meta *meta.Store
	Log  *slog.Logger

	// Blob reads a blob of at most bytesMax, if the repository has it.
	Blob func(ctx context.Context, repo meta.RepoName, d digest.Digest, bytesMax int) ([]byte, error)

	// InUse returns the images that the Kubernetes cluster uses, or nil without a cluster.
	InUse func(ctx context.Context) (meta.InUse, error)
	// KeepReasons prepares to explain images of a repository to a viewer. It may be nil.
	KeepReasons func(context.Context, api.Viewer, meta.RepoName) KeepReasons
	// Disk returns what the disk of this node is used for.
	Disk func() (Disk, error)
	// FromCentre returns the part of [meta.DiskUse].Cached that belongs to rollouts. It may be nil.
	FromCentre func(ctx context.Context) (int64, error)
	// FewCopies returns the first blobs that lack copies on the nodes.
	FewCopies func() []digest.Digest
	// Shared reports whether all nodes keep their blobs in one place.
	Shared func() bool
	// LocalTag returns why a tag of a cache does not follow its upstream, or "". It may be nil.
	LocalTag func(meta.RepoName, meta.Tag) (string, error)
	// PolicyVerdict returns the verdict of the image policy on a stored image. It may be nil.
	PolicyVerdict func(context.Context, meta.RepoName, meta.Tag, meta.Manifest) api.PolicyVerdict
}

// KeepReasons lists the reasons to keep an image. It gets the tag, which may be empty, and the digests of the image and
// of its parts.
type KeepReasons = func(meta.Tag, []digest.Digest) []api.KeepReason

// A Catalog implements [api.ImagesOperator]. It is safe for concurrent use.
type Catalog struct {
	Config
	checker   *admission.Checker
	platforms digestCache[unique.Handle[string]] // by the digest of the image configuration
	images    digestCache[plainImage]            // by the digest of the manifest
	kinds     lru.Cache[digest.Digest, string]   // of Sigstore bundles, by the digest of the manifest
	scans     chan struct{}                      // holds a token for each running request that reads all names
}

var _ api.ImagesOperator = (*Catalog)(nil)

const (
	// kindsMax is the number of kinds that are cached.
	kindsMax = 8192
	// scansMax is the number of requests that may read all names at the same time. Other requests wait.
	scansMax = 2
)

// New returns a Catalog.
func New(cfg Config) *Catalog {
	kinds := lru.New[digest.Digest, string](kindsMax)
	return &Catalog{Config: cfg, checker: admission.New(cfg.Meta.DB), kinds: kinds, scans: make(chan struct{}, scansMax)}
}

// scan waits until the caller may read all names. The caller must call done at the end.
func (c *Catalog) scan(ctx context.Context) (done func(), err error) {
	select {
	case c.scans <- struct{}{}:
		return func() { <-c.scans }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// checkVisible returns an error if the viewer may not pull from repo. It is the error of a repository that does not
// exist.
func checkVisible(ctx context.Context, v api.Viewer, repo meta.RepoName) error {
	may, err := mayPull(ctx, v, repo)
	if err == nil && !may {
		err = unknown(v, repo)
	}
	return err
}

func mayPull(ctx context.Context, v api.Viewer, repo meta.RepoName) (bool, error) {
	if v.MayPull == nil {
		return true, nil
	}
	return v.MayPull(ctx, repo)
}

// keepReasons returns nil for a viewer without a login, who gets no reasons.
func (c *Catalog) keepReasons(ctx context.Context, v api.Viewer, repo meta.RepoName) KeepReasons {
	if c.KeepReasons == nil || v.Anonymous {
		return nil
	}
	return c.KeepReasons(ctx, v, repo)
}

// actor returns the name of an account as the viewer may see it. Viewers without a login see no names.
func actor(v api.Viewer, name string) string {
	if v.Anonymous {
		return ""
	}
	return name
}

// unknown returns the error for a repository that does not exist, or that the viewer may not pull from.
func unknown(v api.Viewer, repo meta.RepoName) error {
	if v.Admin {
		return fmt.Errorf("%w: there is no repository %s", meta.ErrNotFound, repo)
	}
	return fmt.Errorf("%w: there is no repository %s, or you may not pull from it", meta.ErrNotFound, repo)
}
