package kubernetes

import (
	"context"
	"errors"
	"fmt"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/appliance/registry"
	"skerry.dev/skerry/kube/imagestream"
	"skerry.dev/skerry/kube/standby"
	"skerry.dev/skerry/meta"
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
	if s.inStandby(ctx) { // the integrated registry could not serve the image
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

// AdmitDelete implements [registry.Streams]. In standby, a deletion does not reach the stream, which would bring the
// tag back. So only what the stream lacks may be deleted.
func (s streamPushes) AdmitDelete(ctx context.Context, repo meta.RepoName, tag meta.Tag, d digest.Digest) error {
	if !s.inStandby(ctx) {
		return nil
	}
	stream, err := s.Pushes.Get(ctx, repo)
	if errors.Is(err, meta.ErrNotFound) {
		return nil
	}
	if err != nil {
		return &registry.DeniedError{Reason: "the registry is in standby, and cannot read the image stream: " + err.Error()}
	}
	for _, r := range stream.References() {
		if r.Tag == tag || r.Digest == d {
			return &registry.DeniedError{Reason: fmt.Sprintf(
				"the registry is in standby, and the image stream lists the image under %s:%s; delete that tag with oc",
				repo, r.Tag)}
		}
	}
	return nil
}

// inStandby reports whether a standby is not known to be over. A node that has never seen one needs no cluster (I8).
func (s streamPushes) inStandby(ctx context.Context) bool {
	return s.standby.Active() && s.standby.Check(ctx) != nil
}

// Await implements [registry.Streams].
func (s streamPushes) Await(ctx context.Context, p registry.TagPush) bool {
	return s.Pushes.Await(ctx, imagestream.Push(p))
}
