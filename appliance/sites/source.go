package sites

import (
	"context"
	"errors"
	"slices"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/graph"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/remote/source"
)

// Walk returns the parts of the image that a site with these platforms needs. No platforms mean all.
func (i Image) Walk(ctx context.Context, from graph.Source, platforms []string) (graph.Graph, error) {
	return graph.Walk(ctx, i.Source(from), i.Digest, graph.Options{Platform: source.Platforms(platforms)})
}

// WalkNamed is like [Image.Walk], but omits the lower variants that only [remote.Platform.Takes] selects. The result is
// all that an old disk or an image from such a disk has.
func (i Image) WalkNamed(ctx context.Context, from graph.Source, platforms []string) (graph.Graph, error) {
	return graph.Walk(ctx, i.Source(from), i.Digest, graph.Options{Platform: namedBy(platforms)})
}

// namedBy returns the filter for [remote.Platform.Names], or nil if there are no platforms.
func namedBy(platforms []string) graph.Filter {
	names := func(p remote.Platform, _ []ocispec.Descriptor) func(*ocispec.Platform) bool { return p.Names }
	return source.FilterBy(names, source.ParsePlatforms(platforms))
}

// Source returns a source with the manifests of from, and with exactly the attachments that the centre has listed for
// the image. Without a list, it has the attachments of from and the extras.
func (i Image) Source(from graph.Source) graph.Source {
	s := listedSource{
		Source: from, exact: i.Attached != nil, without: i.Without,
		tags: map[string]digest.Digest{}, referrers: map[digest.Digest][]ocispec.Descriptor{},
	}
	for _, a := range i.Attachments() {
		if a.Tag != "" {
			s.tags[string(a.Tag)] = a.Digest
		} else {
			s.referrers[a.Subject] = append(s.referrers[a.Subject], ocispec.Descriptor{Digest: a.Digest})
		}
	}
	return s
}

type listedSource struct {
	graph.Source
	exact     bool // the attachments of Source do not count
	without   []digest.Digest
	tags      map[string]digest.Digest
	referrers map[digest.Digest][]ocispec.Descriptor
}

// Manifest implements [graph.Source]. The centre may have got a platform after it has made the revision, and may deny
// it. The site does not need that platform.
func (s listedSource) Manifest(ctx context.Context, d digest.Digest) (string, []byte, error) {
	mediaType, payload, err := s.Source.Manifest(ctx, d)
	if errors.As(err, new(*remote.Error)) && slices.Contains(s.without, d) {
		err = graph.Absent(err)
	}
	return mediaType, payload, err
}

// Resolve implements [graph.Source].
func (s listedSource) Resolve(ctx context.Context, tag string) (digest.Digest, error) {
	if !s.exact {
		return s.Source.Resolve(ctx, tag)
	}
	if d, listed := s.tags[tag]; listed {
		return d, nil
	}
	return "", graph.ErrAbsent
}

// Referrers implements [graph.Source].
func (s listedSource) Referrers(ctx context.Context, d digest.Digest) (all []ocispec.Descriptor, err error) {
	if !s.exact {
		all, err = s.Source.Referrers(ctx, d)
	}
	return slices.Concat(all, s.referrers[d]), err
}
