package bundle

import (
	"context"
	"errors"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/graph"
	"skerry.dev/skerry/appliance/oci/manifest"
)

// Graph returns one repository of a source for [graph.Walk]. It reads all manifests of the repository once.
func Graph(from Source, r Repository) graph.Source {
	c := contents{
		from: from, types: map[digest.Digest]string{}, tags: map[string]digest.Digest{},
		referrers: map[digest.Digest][]ocispec.Descriptor{},
	}
	for _, m := range r.Manifests {
		c.types[m.Digest] = m.MediaType
		for _, tag := range m.Tags {
			c.tags[tag] = m.Digest
		}
		payload, err := from.Document(m.Digest)
		if err != nil {
			c.unreadable = graph.Stale(err)
		} else if subject := manifest.Stored(payload).Subject; subject != nil {
			c.referrers[subject.Digest] = append(c.referrers[subject.Digest], ocispec.Descriptor{Digest: m.Digest})
		}
	}
	return c
}

var errNotInBundle = graph.Absent(errors.New("it is not in the bundle"))

// contents implements [graph.Source].
type contents struct {
	from       Source
	types      map[digest.Digest]string
	tags       map[string]digest.Digest
	referrers  map[digest.Digest][]ocispec.Descriptor
	unreadable error // of a manifest, which may be a referrer of any other
}

func (c contents) Manifest(_ context.Context, d digest.Digest) (string, []byte, error) {
	mediaType, known := c.types[d]
	if !known {
		return "", nil, errNotInBundle
	}
	payload, err := c.from.Document(d)
	return mediaType, payload, err
}

func (c contents) Resolve(_ context.Context, tag string) (digest.Digest, error) {
	if c.tags[tag] == "" {
		return "", errNotInBundle
	}
	return c.tags[tag], nil
}

func (c contents) Referrers(_ context.Context, d digest.Digest) ([]ocispec.Descriptor, error) {
	return c.referrers[d], c.unreadable
}
