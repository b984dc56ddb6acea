package registry

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/distribution/distribution/v3"
	"github.com/distribution/reference"
	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/meta"
)

// This file implements distribution's interfaces for a namespace and a repository. Each method calls one of repository,
// and returns errors that App understands.

// A grant in a context means that the front has authorized the request before it called App. App has no access
// controller of its own. Without a grant it gets no repository and no list, whatever its router makes of a path.
type grant struct{ actor string }

// grantKey is the key of the grant in a context.
type grantKey struct{}

// withGrant returns a context with a grant.
func withGrant(ctx context.Context, g grant) context.Context {
	return context.WithValue(ctx, grantKey{}, g)
}

// Scope implements distribution.Namespace. All names belong to this registry.
func (n *namespace) Scope() distribution.Scope { return distribution.GlobalScope }

// Repository implements distribution.Namespace.
func (n *namespace) Repository(ctx context.Context, name reference.Named) (distribution.Repository, error) {
	g, ok := ctx.Value(grantKey{}).(grant)
	if !ok {
		return nil, asDistribution(target{}, ErrDenied)
	}
	repo, err := meta.ParseRepoName(name.Name())
	if err != nil {
		return nil, distribution.ErrRepositoryNameInvalid{Name: name.Name(), Reason: err}
	}
	return repositoryService{n.repository(repo, g.actor), name}, nil
}

// Repositories implements distribution.Namespace.
func (n *namespace) Repositories(ctx context.Context, into []string, last string) (int, error) {
	if _, ok := ctx.Value(grantKey{}).(grant); !ok {
		return 0, asDistribution(target{}, ErrDenied)
	}
	names, more, err := n.meta.Repositories(last, len(into))
	if err != nil {
		return 0, err
	}
	for i, name := range names {
		into[i] = string(name)
	}
	if !more {
		return len(names), io.EOF
	}
	return len(names), nil
}

// Blobs implements distribution.Namespace. Only distribution's own garbage collector would use it, which is never
// called.
func (n *namespace) Blobs() distribution.BlobEnumerator { return nil }

// BlobStatter implements distribution.Namespace. It is never called, because a digest alone gives no permission.
func (n *namespace) BlobStatter() distribution.BlobStatter { return nil }

// A repositoryService implements distribution.Repository.
type repositoryService struct {
	repository
	named reference.Named
}

// Named implements distribution.Repository.
func (s repositoryService) Named() reference.Named { return s.named }

// Manifests implements distribution.Repository.
func (s repositoryService) Manifests(context.Context, ...distribution.ManifestServiceOption) (
	distribution.ManifestService, error,
) {
	return manifestService{s}, nil
}

// Blobs implements distribution.Repository.
func (s repositoryService) Blobs(context.Context) distribution.BlobStore { return blobService{s} }

// Tags implements distribution.Repository.
func (s repositoryService) Tags(context.Context) distribution.TagService { return tagService{s} }

// manifest returns the target for a manifest.
func (s repositoryService) manifest(d digest.Digest) target {
	return target{kind: kindManifest, repo: s.name, ref: d.String(), digest: d}
}

// tag returns the target for a tag.
func (s repositoryService) tag(tag string) target {
	t, _ := meta.ParseTag(tag)
	return target{kind: kindManifest, repo: s.name, ref: tag, tag: t}
}

// blob returns the target for a blob.
func (s repositoryService) blob(d digest.Digest) target {
	return target{kind: kindBlob, repo: s.name, digest: d}
}

// A manifestService implements distribution.ManifestService.
type manifestService struct{ repositoryService }

// Exists implements distribution.ManifestService.
func (s manifestService) Exists(_ context.Context, d digest.Digest) (bool, error) {
	_, _, err := s.meta.StatManifest(s.name, d)
	return known(err)
}

// Get implements distribution.ManifestService.
func (s manifestService) Get(_ context.Context, d digest.Digest, _ ...distribution.ManifestServiceOption) (
	distribution.Manifest, error,
) {
	m, err := s.meta.Manifest(s.name, d)
	if err != nil {
		return nil, asDistribution(s.manifest(d), err)
	}
	dm, _, err := distribution.UnmarshalManifest(m.MediaType, m.Payload)
	return dm, err
}

// Put implements distribution.ManifestService. It stores the manifest and its tag with one command. App calls Tag
// afterwards, which has nothing left to do.
func (s manifestService) Put(
	ctx context.Context, dm distribution.Manifest, opts ...distribution.ManifestServiceOption,
) (digest.Digest, error) {
	mediaType, payload, err := dm.Payload()
	if err != nil {
		return "", fmt.Errorf("encode manifest: %w", err)
	}
	p := manifestPush{digest: digest.FromBytes(payload), mediaType: mediaType, payload: payload}
	for _, o := range opts {
		if with, ok := o.(distribution.WithTagOption); ok {
			tag, err := meta.ParseTag(with.Tag)
			if err != nil {
				return "", asDistribution(target{}, tagInvalid(with.Tag))
			}
			p.tags = append(p.tags, tag)
		}
	}
	m, err := s.push(ctx, p)
	if err != nil {
		return "", asDistribution(s.manifest(p.digest), err)
	}
	if m.Subject != "" {
		setHeader(ctx, "Oci-Subject", m.Subject.String())
	}
	return p.digest, nil
}

// setHeader sets a header on the answer that App is writing.
func setHeader(ctx context.Context, key, value string) {
	if w, ok := ctx.Value("http.response").(http.ResponseWriter); ok {
		w.Header()[key] = []string{value}
	}
}

// Delete implements distribution.ManifestService.
func (s manifestService) Delete(ctx context.Context, d digest.Digest) error {
	err := asDistribution(s.manifest(d), s.deleteManifest(ctx, d))
	if errors.As(err, new(distribution.ErrManifestUnknownRevision)) {
		return distribution.ErrBlobUnknown // App compares with this error here
	}
	return err
}

// A tagService implements distribution.TagService.
type tagService struct{ repositoryService }

// Get implements distribution.TagService.
func (s tagService) Get(_ context.Context, tag string) (ocispec.Descriptor, error) {
	t := s.tag(tag)
	if t.tag == "" {
		return ocispec.Descriptor{}, distribution.ErrTagUnknown{Tag: tag}
	}
	m, size, err := s.meta.StatTag(s.name, t.tag)
	return ocispec.Descriptor{MediaType: m.MediaType, Digest: m.Digest, Size: size}, asDistribution(t, err)
}

// Tag implements distribution.TagService. It does nothing, because App calls it only after Put has set the tag. It must
// not compare the tag either, because another push may have moved it in between.
func (s tagService) Tag(context.Context, string, ocispec.Descriptor) error { return nil }

// Untag implements distribution.TagService.
func (s tagService) Untag(ctx context.Context, tag string) error {
	t := s.tag(tag)
	if t.tag == "" {
		return distribution.ErrTagUnknown{Tag: tag}
	}
	return asDistribution(t, s.deleteTag(ctx, t.tag, nil))
}

// All implements distribution.TagService.
func (s tagService) All(ctx context.Context) ([]string, error) {
	tags, err := s.List(ctx, -1, "")
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return tags, err
}

// Lookup implements distribution.TagService. It returns no tags to remove, because Delete has removed them already.
func (s tagService) Lookup(context.Context, ocispec.Descriptor) ([]string, error) { return nil, nil }

// List implements distribution.TagService. It returns io.EOF together with the last page.
func (s tagService) List(_ context.Context, limit int, last string) ([]string, error) {
	var all []string
	for {
		n := pageMax
		if limit >= 0 {
			n = min(limit-len(all), pageMax)
		}
		tags, more, err := s.meta.Tags(s.name, last, n)
		if err != nil {
			return nil, asDistribution(target{kind: kindTags, repo: s.name}, err)
		}
		for _, tag := range tags {
			all = append(all, string(tag))
		}
		if !more {
			return all, io.EOF
		}
		if limit >= 0 && len(all) >= limit {
			return all, nil
		}
		last = all[len(all)-1]
	}
}

// A blobService implements distribution.BlobStore.
type blobService struct{ repositoryService }

// Stat implements distribution.BlobStore.
func (s blobService) Stat(_ context.Context, d digest.Digest) (ocispec.Descriptor, error) {
	b, err := s.meta.Blob(s.name, d)
	desc := ocispec.Descriptor{MediaType: "application/octet-stream", Digest: d, Size: b.Size}
	return desc, asDistribution(s.blob(d), err)
}

// Get implements distribution.BlobStore.
func (s blobService) Get(ctx context.Context, d digest.Digest) ([]byte, error) {
	f, err := s.Open(ctx, d)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // nothing was written
	return io.ReadAll(f)
}

// Open implements distribution.BlobStore.
func (s blobService) Open(ctx context.Context, d digest.Digest) (io.ReadSeekCloser, error) {
	b, err := s.meta.Blob(s.name, d)
	if err != nil {
		return nil, asDistribution(s.blob(d), err)
	}
	f, err := s.open(ctx, b)
	if err != nil {
		return nil, asDistribution(s.blob(d), err)
	}
	return f, nil
}

// ServeBlob implements distribution.BlobStore.
func (s blobService) ServeBlob(_ context.Context, w http.ResponseWriter, r *http.Request, d digest.Digest) error {
	return asDistribution(s.blob(d), s.serve(w, r, s.blob(d)))
}

// Put implements distribution.BlobStore. It is never called, because App sends all blobs through Create.
func (s blobService) Put(context.Context, string, []byte) (ocispec.Descriptor, error) {
	return ocispec.Descriptor{}, distribution.ErrUnsupported
}

// Create implements distribution.BlobStore.
func (s blobService) Create(ctx context.Context, opts ...distribution.BlobCreateOption) (
	distribution.BlobWriter, error,
) {
	var create distribution.CreateOptions
	for _, o := range opts {
		if err := o.Apply(&create); err != nil {
			return nil, fmt.Errorf("create upload: %w", err)
		}
	}
	from := create.Mount.From
	if create.Mount.ShouldMount {
		source, err := meta.ParseRepoName(from.Name())
		mounted := false
		if err == nil {
			_, mounted, err = s.mount(ctx, source, from.Digest())
		}
		if err != nil {
			return nil, asDistribution(s.blob(from.Digest()), err)
		}
		if mounted {
			return nil, distribution.ErrBlobMounted{From: from, Descriptor: ocispec.Descriptor{Digest: from.Digest()}}
		}
	}
	u, err := s.blobs.Create(s.uploadScope(), "", -1)
	return &blobWriter{u, s}, asDistribution(target{kind: kindUploads, repo: s.name}, err)
}

// Resume implements distribution.BlobStore.
func (s blobService) Resume(_ context.Context, id string) (distribution.BlobWriter, error) {
	u, err := s.blobs.Resume(s.uploadScope(), id)
	return &blobWriter{u, s}, asDistribution(target{kind: kindUpload, repo: s.name}, err)
}

// Delete implements distribution.BlobStore. A blob that an image needs stays until the image is deleted. This is no
// error, because `oc adm prune images` deletes the blobs of an image first, and gives up after an error.
func (s blobService) Delete(ctx context.Context, d digest.Digest) error {
	err := s.deleteBlob(ctx, d)
	if errors.Is(err, meta.ErrConflict) {
		setHeader(ctx, "Warning", `299 - "The blob is deleted with the last manifest that references it"`)
		return nil
	}
	if errors.Is(err, meta.ErrUnavailable) {
		setHeader(ctx, "Retry-After", retryAfter)
	}
	return asDistribution(s.blob(d), err)
}

// A blobWriter implements distribution.BlobWriter for an upload.
type blobWriter struct {
	*blobstore.Upload
	blobService
}

// Commit implements distribution.BlobWriter.
func (w *blobWriter) Commit(ctx context.Context, p ocispec.Descriptor) (ocispec.Descriptor, error) {
	p.Size = w.Size()
	err := w.commit(ctx, w.Upload, p.Digest)
	if errors.Is(err, blobstore.ErrDigest) {
		return p, distribution.ErrBlobInvalidDigest{Digest: p.Digest, Reason: err}
	}
	return p, asDistribution(target{kind: kindUpload, repo: w.name}, err)
}

// Cancel implements distribution.BlobWriter.
func (w *blobWriter) Cancel(context.Context) error { return w.Upload.Cancel() }
