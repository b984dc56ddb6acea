package kubernetes

import (
	"context"
	"errors"
	"fmt"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/kube/imagestream"
	"skerry.dev/skerry/meta"
)

// CreateStream creates the image stream of a repository in the cluster. The caller must have checked that the user may
// push to the repository, which includes the permission to create the stream.
func (i *Integration) CreateStream(ctx context.Context, repo meta.RepoName, q api.StreamRequest) error {
	if i.kube == nil {
		return errNoKubernetes
	}
	if err := i.standby.Check(ctx); err != nil {
		return fmt.Errorf("%w: %w", api.ErrConflict, err)
	}
	err := imagestream.Create(ctx, i.kube, repo, imagestream.Wish(q))
	if errors.Is(err, imagestream.ErrRefused) {
		return fmt.Errorf("%w: %w", api.ErrInvalid, err)
	}
	return err
}
