package cache

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/images/whole"
	"skerry.dev/skerry/appliance/oci/graph"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/trust"
	"skerry.dev/skerry/kube/imagestream"
	"skerry.dev/skerry/meta"
)

// Lacks returns why a pull of an image of the stream repo would fail, or "". It asks the upstreams for each part that
// is not here, but imports no image. An error means that the answer is unknown.
func (c *Cache) Lacks(
	ctx context.Context, check whole.Checker, repo meta.RepoName, found imagestream.Found,
) (why string, err error) {
	if v, err := c.admission.Arrival(repo, found.Digest); err != nil {
		return "", err
	} else if !v.Admitted() {
		return v.Describe(), nil
	}
	p := trialPull{graph.Stored{DB: c.Meta.DB, Repo: found.Giver}, c, originsOf(repo, found.Sources), new(sync.Map)}
	if found.Giver == "" {
		p.Repo, err = p.begin(ctx, repo, found)
	}
	if err == nil {
		check.Upstream, check.Admission = p, c.admission
		why, err = check.Lacks(ctx, p.Repo, found.Digest, nil)
	}
	if lasting(err) {
		return err.Error(), nil
	}
	return why, err
}

// lasting reports whether another attempt to pull would fail with the same error.
func lasting(err error) bool {
	said, is := errors.AsType[*remote.Error](err)
	return is && said.Status >= http.StatusBadRequest && !remote.Temporary(err) || meta.Absent(err) ||
		trust.Refused(err) || errors.Is(err, remote.ErrBlocked) || errors.Is(err, remote.ErrSchema1) ||
		admission.Denied(err)
}

// A trialPull reads an image from the places from which a pull would get it.
type trialPull struct {
	graph.Stored
	cache     *Cache
	sources   []meta.Origin
	unclaimed *sync.Map // from the blobs of manifests that are not imported yet to their meta.Origin
}

var _ whole.Upstream = trialPull{}

// begin checks that the stream repo could import an image. It returns the repository here that the source leads to, or
// else repo.
func (p trialPull) begin(ctx context.Context, repo meta.RepoName, found imagestream.Found) (meta.RepoName, error) {
	c, local := p.cache, meta.RepoName("")
	i := meta.Import{Repo: repo, Tag: found.Tag, Digest: found.Digest}
	origin, err := c.first(ctx, p.sources, func(r remote.Repository) (err error) {
		if local = c.localRepository(r); local == "" {
			i.MediaType, i.Payload, err = c.Client.Manifest(ctx, r, found.Digest)
			return err
		}
		if _, _, err = c.Meta.StatManifest(local, found.Digest); meta.Absent(err) {
			return fmt.Errorf("%w in %s", meta.ErrNotFound, local)
		}
		return c.mayCopy(ctx, repo, r, local)
	})
	if err != nil || local != "" {
		return local, err
	}
	i.Origin = origin
	_, err = c.trusted(ctx, i)
	return repo, err
}

// Manifest implements [graph.Source].
func (p trialPull) Manifest(ctx context.Context, d digest.Digest) (mediaType string, payload []byte, err error) {
	if mediaType, payload, err = p.Stored.Manifest(ctx, d); !errors.Is(err, graph.ErrAbsent) {
		return mediaType, payload, err
	}
	if err := p.cache.admission.CheckBlock(d); err != nil {
		return "", nil, err
	}
	stored, _ := p.DB.ChildOrigin(p.Repo, d) // zero if there is none
	at, err := p.cache.first(ctx, p.origins(d, stored), func(r remote.Repository) (err error) {
		mediaType, payload, err = p.cache.Client.Manifest(ctx, r, d)
		return err
	})
	if meta.Absent(err) {
		err = graph.Absent(err)
	}
	for _, blob := range manifest.Stored(payload).References().Blobs {
		p.unclaimed.Store(blob, at)
	}
	return mediaType, payload, err
}

// StatBlob implements [whole.Upstream].
func (p trialPull) StatBlob(ctx context.Context, b ocispec.Descriptor) error {
	claim, others, _ := p.DB.RemoteBlob(p.Repo, b.Digest) // zero if the manifest is not imported yet
	if sameOrigin(others, claim) >= 0 {
		return nil
	}
	if at, is := p.unclaimed.Load(b.Digest); is {
		claim.Origin = at.(meta.Origin)
	}
	origins := p.origins(b.Digest, claim.Origin)
	if _, err := p.cache.firstWith(ctx, origins, meta.Blob{Digest: b.Digest, Size: b.Size}); err != nil {
		return fmt.Errorf("its blob %s is not here: %w", b.Digest, err)
	}
	return nil
}

// origins returns where a part of the image would be fetched.
func (p trialPull) origins(part digest.Digest, stored meta.Origin) []meta.Origin {
	var upstreams []meta.Origin
	for _, at := range p.sources {
		if !p.cache.Objects.Ours(at.Registry()) {
			upstreams = append(upstreams, at)
		}
	}
	return p.cache.withStored(upstreams, part, stored)
}
