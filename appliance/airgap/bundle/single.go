package bundle

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/remote"
)

// The methods in this file move single blobs and manifests, for callers that have no bundle.

// Stream passes the bytes of a blob in the repository of image to into, starting at the offset at. It resumes after
// temporary errors. The caller must verify the digest. into must not retain the slice.
func (r Registries) Stream(
	ctx context.Context, image string, blob ocispec.Descriptor, at int64, into func([]byte) error,
) error {
	ref, err := parseReference(image)
	if err = errors.Join(err, blob.Digest.Validate()); err != nil {
		return err
	}
	from, err := r.locateBlob(ctx, ref, blob)
	if err != nil {
		return err
	}
	return r.stream(ctx, from, blob.Digest, blob.Size, at, into)
}

// Layers returns the layers of an image, the lowest first. From an index it takes the image for the platform. If
// the index lacks the platform, Layers fails if only is true, and otherwise takes the first image.
func (r Registries) Layers(
	ctx context.Context, image string, platform Platform, only bool,
) ([]ocispec.Descriptor, error) {
	top, payload, err := r.Manifest(ctx, image)
	if err != nil {
		return nil, err
	}
	fits := func(m ocispec.Descriptor) bool { return m.Platform != nil && platform.fits(m.Platform) }
	if parts := manifest.Stored(payload).Manifests; only && parts != nil && !slices.ContainsFunc(parts, fits) {
		return nil, fmt.Errorf("image %s does not have the platform %s/%s; choose another platform",
			image, platform.OS, platform.Architecture)
	}
	ref, _ := parseReference(image) // Manifest has parsed it
	from, err := r.locate(ctx, ref)
	if err != nil {
		return nil, err
	}
	return r.layers(ctx, from, top.Digest, []Platform{platform})
}

// Tagged returns the manifest that a tag has in the registry itself, or nil if the tag does not exist.
func (t Target) Tagged(ctx context.Context, repository, tag string) ([]byte, error) {
	payload, _, err := t.read(ctx, repository, "manifests/"+tag)
	return payload, err
}

// Tags lists the tags of a repository, such as quay.io/team/app.
func (r Registries) Tags(ctx context.Context, repository string) ([]string, error) {
	ref, err := parseReference(repository + ":*")
	if err != nil {
		return nil, err
	}
	at, err := r.locate(ctx, ref)
	if err != nil {
		return nil, err
	}
	return withRetries(ctx, r, func() ([]string, error) { return r.Client.Tags(ctx, at) })
}

// Blob returns a small blob that the registry itself has, or nil if the blob does not exist.
func (t Target) Blob(ctx context.Context, repository string, blob ocispec.Descriptor) ([]byte, error) {
	content, _, err := t.readUpTo(ctx, repository, "blobs/"+blob.Digest.String(), blobBytesMax)
	return content, err
}

// PushBlob sends a blob unless the repository keeps it already. open must return the bytes from the offset at, which is
// above 0 if the registry has kept the beginning from an earlier attempt.
func (t Target) PushBlob(
	ctx context.Context, repository string, blob ocispec.Descriptor, open func(at int64) (io.ReadCloser, error),
) error {
	if there, err := t.blobIfKnown(ctx, repository, blob.Digest); err != nil || there == kept {
		return err
	}
	return t.push(ctx, repository, Blob{Digest: blob.Digest, Size: blob.Size}, open)
}

// PushManifest pushes an OCI image manifest or index. If tag is empty, the manifest has only its digest.
func (t Target) PushManifest(ctx context.Context, repository, tag string, payload []byte) error {
	return t.pushManifest(ctx, repository, cmp.Or(tag, digest.FromBytes(payload).String()), payload, http.Header{})
}

// Unblocked is [Target.Tagged] for a manifest whose content is published again. It returns [ErrBlocked] even to an
// administrator.
func (t Target) Unblocked(ctx context.Context, repository string, d digest.Digest) ([]byte, error) {
	t.blocks = rejectBlocked
	return t.Tagged(ctx, repository, d.String())
}

// ReadTag is like [Target.Unblocked], and also returns the digest for [Target.ReplaceTag], even with [ErrBlocked].
func (t Target) ReadTag(ctx context.Context, repository, tag string) (digest.Digest, []byte, error) {
	d, err := t.resolveTag(ctx, repository, tag)
	if err != nil || d == "" {
		return "", nil, err
	}
	payload, err := t.Unblocked(ctx, repository, d)
	if err == nil && payload == nil {
		err = fmt.Errorf("%s:%s was deleted while it was read; run the command again", repository, tag)
	}
	return d, payload, err
}

// ReplaceTag pushes a manifest if the tag still has the manifest was, or if was is empty and the tag does not exist.
// Otherwise [TagChanged] is true for the error.
func (t Target) ReplaceTag(ctx context.Context, repository, tag string, was digest.Digest, payload []byte) error {
	head := http.Header{}
	remote.SetCondition(head, was)
	return t.pushManifest(ctx, repository, tag, payload, head)
}

// TagChanged reports whether a push has failed because another client has changed the tag.
func TagChanged(err error) bool { return statusOf(err) == http.StatusPreconditionFailed }

func (t Target) pushManifest(
	ctx context.Context, repository, reference string, payload []byte, head http.Header,
) error {
	head.Set("Content-Type", ocispec.MediaTypeImageManifest)
	if manifest.Skim(payload).IsIndex() {
		head.Set("Content-Type", ocispec.MediaTypeImageIndex)
	}
	return t.putManifest(ctx, repository, reference, payload, head)
}
