package components

import (
	"bytes"
	"context"
	"io"
	"io/fs"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/oci/olm"
	"skerry.dev/skerry/meta"
)

// Packages returns the packages of a file-based catalog, or nil for another image. withRelated is as for
// [olm.Packages].
func (f *Finder) Packages(
	ctx context.Context, repo meta.RepoName, image digest.Digest, withRelated ...string,
) (olm.Catalog, error) {
	open := bundle.Opener(func(kind string, d digest.Digest) (io.ReadCloser, error) {
		if kind == "blobs" {
			return f.open(ctx, d)
		}

		m, err := f.meta.Manifest(repo, d)
		if meta.Absent(err) {
			return nil, fs.ErrNotExist
		}
		return io.NopCloser(bytes.NewReader(m.Payload)), err
	})
	return open.Packages(image, withRelated...)
}
