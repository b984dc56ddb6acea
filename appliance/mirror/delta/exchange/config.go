package exchange

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/mirror/delta/child"
	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/meta"
)

// LayerMin is the size of the smallest layer for which a delta is asked for or made.
const LayerMin = 1 << 20

const (
	// oldsMax is how many old layers of a request every sender reads. similarMax is how many more may be tried.
	oldsMax, similarMax = 4, 3
	// scope is the scope of the uploads of this package. No repository can have this name.
	scope = "/deltas"
)

// Config has what a [Sender] and a [Receiver] need. All fields are required, and must be safe for concurrent use.
type Config struct {
	Log     *slog.Logger
	Meta    Meta
	Uploads Uploads
	// Open opens a blob that this registry has, wherever it is.
	Open func(ctx context.Context, d digest.Digest) (io.ReadSeekCloser, error)
	// ReadBlob returns a small blob of a repository, as [storage.Store.ReadBlob] does.
	ReadBlob func(ctx context.Context, repo meta.RepoName, d digest.Digest, bytesMax int) ([]byte, error)
	// Compare compares a blob of this node with its digest, and lets it be healed if it is damaged.
	Compare func(ctx context.Context, d digest.Digest)
	// Usage returns the usage of this node's disk.
	Usage func() (blobstore.Usage, error)
	// Process makes and applies deltas. Its zero value is ready.
	Process child.Process
}

// Meta is the metadata. [meta.DB] implements it.
type Meta interface {
	Blob(repo meta.RepoName, d digest.Digest) (meta.Blob, error)
	StoredManifests(repo meta.RepoName, deleted bool) ([]meta.StoredManifest, error)
	Manifest(repo meta.RepoName, d digest.Digest) (meta.Manifest, error)
}

// Uploads has the unfinished uploads of this node. [blobstore.Store] implements it.
type Uploads interface {
	Create(scope string, alg digest.Algorithm, size int64) (*blobstore.Upload, error)
	Stage(scope string, d digest.Digest, size int64) (*blobstore.Upload, error)
	Resume(scope, id string) (*blobstore.Upload, error)
	StatUpload(scope, id string) (size int64, started time.Time, err error)
}

// held returns a blob if the repository really holds it. A claim is not enough, because it names bytes that may belong
// to another repository (I7).
func (c *Config) held(repo meta.RepoName, d digest.Digest) (meta.Blob, bool) {
	b, err := c.Meta.Blob(repo, d)
	return b, err == nil && !b.Remote
}

// openLayer returns a layer as a file, which the caller must close. A layer of another node or of a bucket is copied
// into a file without a name.
func (c *Config) openLayer(ctx context.Context, b meta.Blob) (child.Layer, error) {
	layer := child.Layer{Digest: b.Digest, Size: b.Size}
	from, err := c.Open(ctx, b.Digest)
	if err != nil {
		return layer, err
	}
	var isFile bool
	if layer.File, isFile = from.(*os.File); isFile {
		return layer, nil
	}
	defer func() { _ = from.Close() }() // it was only read
	u, err := c.Uploads.Create(scope, digest.Canonical, b.Size)
	if err != nil {
		return layer, err
	}
	if _, err = u.ReadFrom(io.LimitReader(from, b.Size)); err != nil {
		return layer, errors.Join(err, u.Cancel())
	}
	layer.File, err = u.Follow()
	_ = u.Cancel() // if this fails, the upload is purged later
	return layer, err
}
