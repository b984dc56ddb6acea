package kubernetes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/trust"
	"skerry.dev/skerry/kube"
	"skerry.dev/skerry/kube/imagestream"
	"skerry.dev/skerry/kube/owner"
	"skerry.dev/skerry/meta"
)

// checkImageMax is how long the check of one image may take.
const checkImageMax = time.Minute

// unlistedMax is higher than shownMax, because no other command lists these tags.
const unlistedMax = 1000

// needStreams returns an error unless the cluster has OpenShift's image streams, and this node is up to date.
func (o operator) needStreams(ctx context.Context) error {
	switch {
	case o.kube == nil:
		return errNoKubernetes
	case o.kube.Lacks(kube.StreamsGroup):
		return fmt.Errorf("%w: the cluster does not have OpenShift's image streams", api.ErrInvalid)
	case !o.kube.Serves(kube.StreamsGroup):
		return unasked(kube.ErrUnavailable)
	}
	if err := o.Cluster.Confirm(ctx); err != nil {
		return fmt.Errorf("%w: %w", meta.ErrUnavailable, err)
	}
	return nil
}

// unasked marks an error of the Kubernetes cluster, so that the control API shows it. It returns nil for nil.
func unasked(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w: %w", api.ErrUnsure, &auth.UnavailableError{Err: err, Sentence: err.Error()})
}

// StreamTags implements [api.StreamsOperator].
func (o operator) StreamTags(ctx context.Context) *api.StreamTags {
	if o.kube == nil || o.kube.Lacks(kube.StreamsGroup) {
		return nil
	}
	tags := &api.StreamTags{First: []api.StreamFinding{}}
	err := o.needStreams(ctx)
	if o.kube.Unavailable() {
		err = kube.ErrUnavailable
	}
	if err == nil {
		err = o.compareTags(ctx, tags)
	}
	if unavailable, is := errors.AsType[*auth.UnavailableError](err); is {
		err = unavailable.Err
	}
	if err != nil {
		tags.Error = err.Error()
	}
	return tags
}

// compareTags adds the tags that differ from their streams to tags.
func (o operator) compareTags(ctx context.Context, tags *api.StreamTags) error {
	blocks := admission.New(o.Meta.DB)
	unlisted := imagestream.Unlisted{Streams: o.streams}
	err := o.streams.Each(ctx, "", func(l imagestream.Listed) error {
		behind, err := l.Behind()
		tags.Behind += len(behind)
		for _, r := range behind[:min(len(behind), shownMax-len(tags.First))] {
			_, obstacle := l.Locate(ctx, r)
			if obstacle == nil {
				obstacle = &imagestream.Obstacle{Kind: imagestream.Missing, Why: "the image is not imported yet"}
			}
			tags.First = append(tags.First, findingOf(blocks, l.Repo, r, obstacle))
		}
		return errors.Join(err, unlisted.Note(l))
	})
	if err != nil {
		return err
	}
	return unlisted.Find(ctx, func(repo meta.RepoName, tag meta.Tag) {
		if tags.UnlistedCount++; tags.UnlistedCount <= unlistedMax {
			tags.Unlisted = append(tags.Unlisted, fmt.Sprintf("%s:%s", repo, tag))
		}
	})
}

// findingOf describes an obstacle. For a blocked image it names the block, because no push, load or retry would help.
func findingOf(
	blocks *admission.Checker, repo meta.RepoName, r imagestream.Reference, o *imagestream.Obstacle,
) api.StreamFinding {
	denied, blocked := errors.AsType[*admission.DeniedError](blocks.CheckBlock(r.Digest))
	if blocked && o.Kind != imagestream.Locked { // a lock also stops the image that replaces it
		o = &imagestream.Obstacle{Kind: imagestream.Missing, Why: denied.Describe()}
	}
	return api.StreamFinding{
		Repository: repo, Tag: r.Tag, Digest: r.Digest, History: r.History, State: string(o.Kind), Problem: o.Why,
	}
}

// StreamImages implements [api.StreamsOperator].
func (o operator) StreamImages(ctx context.Context, namespace string) ([]api.StreamImages, error) {
	if err := o.needStreamsOf(ctx, namespace); err != nil {
		return nil, err
	}
	all := []api.StreamImages{}
	err := o.streams.Each(ctx, namespace, func(l imagestream.Listed) error {
		all = append(all, o.imagesOf(l))
		return nil
	})
	return all, unasked(err)
}

// needStreamsOf is needStreams, and also needs the project of a namespace, unless that is "".
func (o operator) needStreamsOf(ctx context.Context, namespace string) error {
	if err := o.needStreams(ctx); err != nil || namespace == "" {
		return err
	}
	if err := o.refresh(ctx, namespace); !errors.Is(err, kube.ErrNamespaces) {
		return err
	}
	return nil
}

// imagesOf returns the images that a stream lists.
func (o operator) imagesOf(l imagestream.Listed) api.StreamImages {
	images := api.StreamImages{Repository: l.Repo, Locked: owner.IsLocked(o.owners.Lock(l.Repo))}
	seen := map[digest.Digest]bool{}
	for _, r := range l.References() {
		switch {
		case seen[r.Digest]:
		case l.Imported(r.Digest):
			images.Imported = append(images.Imported, r.Digest)
		default:
			images.Pushed = append(images.Pushed, r.Digest)
		}
		seen[r.Digest] = true
	}
	return images
}

// CheckStream implements [api.StreamsOperator].
func (o operator) CheckStream(ctx context.Context, repo meta.RepoName) (c api.StreamCheck, err error) {
	if err := o.needStreams(ctx); err != nil {
		return c, err
	}
	l, err := o.streams.Get(ctx, repo)
	if errors.Is(err, meta.ErrNotFound) { // it was deleted after the list
		return c, nil
	}
	if err == nil {
		_, err = o.owners.Verify(ctx, repo)
	}
	if err != nil && !owner.IsLocked(err) {
		return c, unasked(err)
	}
	c.Streams = 1
	blocks := admission.New(o.Meta.DB)
	checked := map[digest.Digest]*imagestream.Obstacle{}
	for _, r := range l.References() {
		c.References++
		found, obstacle := o.locate(ctx, l, r)
		if obstacle == nil || obstacle.Kind == imagestream.Outdated { // the image may be the cause
			if _, done := checked[r.Digest]; !done {
				checked[r.Digest] = o.checkImage(ctx, repo, found)
			}
			obstacle = cmp.Or(checked[r.Digest], obstacle)
		}
		if obstacle != nil {
			c.Findings = append(c.Findings, findingOf(blocks, repo, r, obstacle))
		}
	}

	o.markPreexisting(ctx, l, c.Findings)
	return c, ctx.Err()
}

// locate is [imagestream.Listed.Locate], and also asks the image policy about a tag that a pull would have to create.
func (o operator) locate(
	ctx context.Context, l imagestream.Listed, r imagestream.Reference,
) (imagestream.Found, *imagestream.Obstacle) {
	found, obstacle := l.Locate(ctx, r)
	if obstacle != nil || found.Giver == "" || !l.Untagged(r) {
		return found, obstacle
	}
	switch err := o.MayTag(ctx, found.Giver, l.Repo, r.Tag, r.Digest); {
	case trust.Refused(err):
		return found, &imagestream.Obstacle{Kind: imagestream.Missing, Why: err.Error()}
	case err != nil:
		return found, &imagestream.Obstacle{Kind: imagestream.Unknown, Why: err.Error()}
	}
	return found, nil
}

// checkImage returns why a platform or a blob of an image cannot be pulled, or nil.
func (o operator) checkImage(ctx context.Context, repo meta.RepoName, found imagestream.Found) *imagestream.Obstacle {
	ctx, cancel := context.WithTimeout(ctx, checkImageMax)
	defer cancel()
	switch why, err := o.Lacks(ctx, repo, found); {
	case err != nil:
		return &imagestream.Obstacle{Kind: imagestream.Unknown, Why: err.Error()}
	case why != "":
		return &imagestream.Obstacle{Kind: imagestream.Missing, Why: why}
	}
	return nil
}
