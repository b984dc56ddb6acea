package kubernetes

import (
	"context"
	"errors"

	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/appliance/registry"
	"skerry.dev/skerry/kube/imagestream"
)

// Pushes returns the connection of pushes and pulls with image streams, or nil if there is no Kubernetes cluster.
func (i *Integration) Pushes() registry.Streams {
	if i.kube == nil {
		return nil
	}
	return streamPushes{&imagestream.Pushes{Streams: i.streams}, i.pulls}
}

type streamPushes struct {
	*imagestream.Pushes
	*imagestream.Pulls
}

// Admit implements [registry.Streams].
func (s streamPushes) Admit(ctx context.Context, p registry.TagPush) error {
	limit, err := objects.StreamLimit(s.Pushes.Meta.DB, p.Repo.Namespace())
	if err != nil {
		return err
	}
	if err = s.Pushes.Admit(ctx, imagestream.Push(p), limit); errors.Is(err, imagestream.ErrRefused) {
		return &registry.DeniedError{Reason: err.Error() + "; delete an image stream, or ask for a higher quota"}
	}
	return err
}

// Await implements [registry.Streams].
func (s streamPushes) Await(ctx context.Context, p registry.TagPush) bool {
	return s.Pushes.Await(ctx, imagestream.Push(p))
}
