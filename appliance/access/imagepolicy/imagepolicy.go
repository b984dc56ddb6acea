package imagepolicy

import (
	"context"
	"io"
	"log/slog"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/access"
	"skerry.dev/skerry/meta"
)

// Config has what [New] needs. All fields are required.
type Config struct {
	Objects interface {
		ConfigMap(name string) (map[string][]byte, error)
		Ours(host string) bool
	}
	Storage interface {
		ReadBlob(ctx context.Context, repo meta.RepoName, d digest.Digest, bytesMax int) ([]byte, error)
		OpenStored(context.Context, digest.Digest) (io.ReadSeekCloser, error)
	}
	Log         *slog.Logger
	Meta        *meta.Store
	Access      *access.Control
	Confirm     func(context.Context) error // returns when this node has all acknowledged changes
	Now, Latest func() time.Time            // the time of the registry, and the latest time that it may be
	CentreHost  func() string               // returns "" unless this registry is a site
	// Upstream returns the repository of another registry that repo is a cache of. cached is false if repo is no cache.
	Upstream func(repo meta.RepoName) (name string, cached bool)
}

// A Policy decides which images may come in, by their signatures.
type Policy struct{ Config }

// New returns a Policy. It reads the image policy again for each decision.
func New(cfg Config) *Policy { return &Policy{cfg} }
