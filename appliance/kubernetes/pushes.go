package kubernetes

import (
	"context"
	"errors"

	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/appliance/registry"
	"skerry.dev/skerry/kube/imagestream"
	"skerry.dev/skerry/kube/standby"
)

// Pushes returns the connection of pushes and pulls with image streams, or nil if there is no Kubernetes cluster.
func (i *Integration) Pushes() registry.Streams {
	if i.kube == nil {
		return nil
	}
	return streamPushes{&imagestream.Pushes{Streams: i.streams}, i.pulls, i.standby}
}

type streamPushes struct {
	*imagestream.Pushes
	*imagestream.Pulls
	standby *standby.Watch
}

// Admit implements [registry.Streams].
func (s streamPushes) Admit(ctx context.Context, p registry.TagPush) error {
	// The integrated registry could not serve the image. A node that has never seen a standby admits the push (I8).
	if s.standby.Active() && s.standby.Check(ctx) != nil {
		return &registry.DeniedError{Reason: standby.ErrStandby.Error()}
	}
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
