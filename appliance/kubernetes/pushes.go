package kubernetes

import (
	"context"
	"errors"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/appliance/registry"
	"skerry.dev/skerry/appliance/registry/deletion"
	"skerry.dev/skerry/kube/imagestream"
	"skerry.dev/skerry/kube/standby"
	"skerry.dev/skerry/meta"
)

// Pushes returns the connection of pushes and pulls with image streams, or nil if there is no Kubernetes cluster.
func (i *Integration) Pushes() registry.Streams {
	if i.kube == nil {
		return nil
	}
	return streamPushes{&imagestream.Pushes{Streams: i.streams}, i.pulls, i}
}

type streamPushes struct {
	*imagestream.Pushes
	*imagestream.Pulls
	integration *Integration
}

// Admit implements [registry.Streams].
func (s streamPushes) Admit(ctx context.Context, p registry.TagPush) error {
	if s.integration.inStandby(ctx) { // the integrated registry could not serve the image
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

// AdmitDelete implements [registry.Streams].
func (s streamPushes) AdmitDelete(ctx context.Context, repo meta.RepoName, tag meta.Tag, d digest.Digest) error {
	listed, err := s.integration.ListedInStandby(ctx, repo)
	switch {
	case err != nil:
		return &registry.DeniedError{Reason: err.Error()}
	case listed == nil:
		return nil
	case listed.Tag(repo, tag), listed.Manifest(repo, d):
		return &registry.DeniedError{Reason: deletion.ErrListedInStandby.Error()}
	}
	return nil
}

// Await implements [registry.Streams].
func (s streamPushes) Await(ctx context.Context, p registry.TagPush) bool {
	return s.Pushes.Await(ctx, imagestream.Push(p))
}
