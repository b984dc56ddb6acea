package importer

import (
	"context"
	"errors"
	"strings"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/oci/graph"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/meta"
)

// A CentreRequest says how a site fetches the images of its rollouts.
type CentreRequest struct {
	Actor     string
	Platforms []string
	// ByRollout reports whether the actor of a tag is a rollout. Other tags are local, and do not move.
	ByRollout func(actor string) bool
}

// A CentreImage is an image of a rollout.
type CentreImage struct {
	Repository meta.RepoName
	Digest     digest.Digest
	// Narrow wraps the repository of the centre, so that it has the attachments that the rollout lists.
	Narrow func(graph.Source) graph.Source
}

// FromCentre copies an image of the centre into the repository of the same name, with all that belongs to it. It sets
// only the tags of attachments. If parts cannot be had, it copies the others and returns an error that names them.
//
// The caller begins the [remote.Job], and may fetch several images with [remote.Overlap].
func (im *Importer) FromCentre(ctx context.Context, q CentreRequest, image CentreImage) error {
	i, err := im.centreTransfer(q, image)
	if err != nil {
		return err
	}
	if err := i.importImage(ctx, "", image.Digest); err != nil || len(i.report.Lacking) == 0 {
		return err
	}
	return errors.New(strings.TrimPrefix(strings.Join(i.report.Lacking, "; "), i.at.Name+"@"+image.Digest.String()+": "))
}

// BlobsAtCentre returns the sizes of all blobs of these images of the centre.
func (im *Importer) BlobsAtCentre(
	ctx context.Context, q CentreRequest, images []CentreImage,
) (map[digest.Digest]int64, error) {
	p := &planState{seen: map[string]struct{}{}, blobs: map[digest.Digest]int64{}}
	count := func(ctx context.Context, image CentreImage) error {
		i, err := im.centreTransfer(q, image)
		if err != nil {
			return err
		}
		i.plan = p
		return i.importImage(ctx, "", image.Digest)
	}
	for _, err := range remote.Overlap(ctx, remote.ImagesMax, images, count) {
		if err != nil && !lost(err) && !remote.OfOneObject(err) && !admission.Denied(err) {
			return nil, err
		}
	}
	return p.blobs, nil
}

func (im *Importer) centreTransfer(q CentreRequest, image CentreImage) (*transfer, error) {
	at, err := im.Cache.AtCentre(image.Repository)
	if err != nil {
		return nil, err
	}
	i := im.transferFrom(at)
	i.platforms, i.narrow = q.Platforms, image.Narrow
	i.actor, i.byRollout = q.Actor, q.ByRollout
	i.use = remote.ForMirror
	i.from.NoTagList = true // a centre denies it to its sites
	return i, nil
}

// mayAttach returns the tag of a signature, or "" if the tag is a local one that an image of the centre must not move.
func (i *transfer) mayAttach(t meta.Tag) meta.Tag {
	if now, err := i.Meta.ResolveTag(i.repo, t); i.byRollout != nil && err == nil && !i.byRollout(now.Actor) {
		return ""
	}
	return t
}
