package newest

import (
	"errors"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/graph"
	"skerry.dev/skerry/meta"
)

// IsBuildCache is [graph.IsBuildCache] for a stored manifest. A build writes its cache last, so the cache must not
// compete with images. A deleted or corrupt manifest counts as an image, so that it does not stop its repository.
func IsBuildCache(db *meta.DB, repo meta.RepoName, d digest.Digest) (bool, error) {
	m, err := db.Manifest(repo, d)
	if meta.Absent(err) || errors.Is(err, meta.ErrManifestCorrupt) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	return graph.IsBuildCache(m.Payload), nil
}
