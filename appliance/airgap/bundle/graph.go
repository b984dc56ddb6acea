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
	c := graphSource{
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

// graphSource implements [graph.Source].
type graphSource struct {
	from       Source
	types      map[digest.Digest]string
	tags       map[string]digest.Digest
	referrers  map[digest.Digest][]ocispec.Descriptor
	unreadable error // of a manifest, which may be a referrer of any other
}

func (s graphSource) Manifest(_ context.Context, d digest.Digest) (string, []byte, error) {
	mediaType, known := s.types[d]
	if !known {
		return "", nil, errNotInBundle
	}
	payload, err := s.from.Document(d)
	return mediaType, payload, err
}

func (s graphSource) Resolve(_ context.Context, tag string) (digest.Digest, error) {
	if s.tags[tag] == "" {
		return "", errNotInBundle
	}
	return s.tags[tag], nil
}

func (s graphSource) Referrers(_ context.Context, d digest.Digest) ([]ocispec.Descriptor, error) {
	return s.referrers[d], s.unreadable
}
