package objects

import (
	"errors"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// GraphData returns the image that the UpdateGraph names. Both results are empty if there is no such object.
func (o *Objects) GraphData() (meta.RepoName, digest.Digest, error) {
	r, err := o.Meta.Resource(resource.UpdateGraphKind, "", resource.SingleName)
	if errors.Is(err, meta.ErrNotFound) {
		return "", "", nil
	}
	if err != nil {
		return "", "", err
	}
	spec, err := resource.ReadUpdateGraph(r.Doc)
	repo, d := spec.Data()
	return repo, d, err
}
