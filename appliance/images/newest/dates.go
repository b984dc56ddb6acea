package newest

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/lru"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/meta"
)

const (
	// datesMax limits the manifests that a [Dates] remembers, and childrenMax the entries of each.
	datesMax    = 1 << 17
	childrenMax = 32

	dockerConfig = "application/vnd.docker.container.image.v1+json"
)

// An Opener opens a blob that this registry stores. It must not contact an upstream.
type Opener = func(context.Context, digest.Digest) (io.ReadSeekCloser, error)

// Dates reads and remembers the build dates of images. It is safe for concurrent use.
type Dates struct {
	meta  *meta.DB
	open  Opener
	known lru.Cache[reference, imageDate]
}

type reference struct {
	repo   meta.RepoName
	digest digest.Digest
}

// imageDate is the date of an image, or the entries of an index.
type imageDate struct {
	built    time.Time
	children []digest.Digest
}

// NewDates returns a Dates that has read nothing yet.
func NewDates(db *meta.DB, open Opener) *Dates {
	return &Dates{db, open, lru.New[reference, imageDate](datesMax)}
}

// of returns the build date of an image, or the latest one of an index. It is zero if no stored part has a date.
func (d *Dates) of(ctx context.Context, repo meta.RepoName, root digest.Digest) (latest time.Time, err error) {
	seen := map[digest.Digest]bool{}
	for queue := []digest.Digest{root}; len(queue) > 0; queue = queue[1:] {
		if seen[queue[0]] {
			continue
		}
		seen[queue[0]] = true
		m, err := d.read(ctx, reference{repo, queue[0]})
		if err != nil && !meta.Absent(err) {
			return latest, err
		}
		if m.built.After(latest) {
			latest = m.built
		}
		queue = append(queue, m.children...)
	}
	return latest, ctx.Err()
}

// read returns [meta.ErrNotFound] if only an upstream has the manifest or its configuration.
func (d *Dates) read(ctx context.Context, ref reference) (imageDate, error) {
	result, known := d.known.Get(ref)
	if known {
		return result, nil
	}
	stored, err := d.meta.Manifest(ref.repo, ref.digest)
	if err != nil {
		return result, err
	}
	m := manifest.Stored(stored.Payload)
	created := m.Annotations[ocispec.AnnotationCreated] // charts and other artifacts have only this
	if c := m.Config; c != nil && (c.MediaType == ocispec.MediaTypeImageConfig || c.MediaType == dockerConfig) {
		if created, err = d.created(ctx, ref.repo, c.Digest); err != nil {
			return result, err
		}
	}
	if len(m.Manifests) == 0 {
		result.built, _ = time.Parse(time.RFC3339, created) // zero if it is not a time
	}
	for _, child := range m.Manifests {
		result.children = append(result.children, child.Digest)
	}
	if len(result.children) <= childrenMax {
		d.known.Add(ref, result)
	}
	return result, nil
}

// created returns that field of an image configuration, or "" if the configuration is invalid or too large.
func (d *Dates) created(ctx context.Context, repo meta.RepoName, config digest.Digest) (string, error) {
	b, err := d.meta.Blob(repo, config)
	if err != nil || b.Size > manifest.ConfigBytesMax {
		return "", err
	}
	if b.Remote { // the bytes on the disks may be those of another repository (I7)
		return "", meta.ErrNotFound
	}
	f, err := d.open(ctx, config)
	if err != nil {
		return "", err
	}
	defer func() { _ = f.Close() }() // it was only read
	text, err := plain.ReadAll(f, "the configuration", manifest.ConfigBytesMax)
	if err != nil {
		return "", err
	}
	if config.Algorithm().FromBytes(text) != config {
		return "", fmt.Errorf("blob %s is corrupt", config)
	}
	var image struct {
		Created string `json:"created"`
	}
	_ = manifest.Decode(text, &image) // an invalid configuration has no date
	return image.Created, nil
}
