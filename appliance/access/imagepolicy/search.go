package imagepolicy

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/graph"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/trust"
)

// searchBytesMax limits the manifests and blobs that one search reads, because it holds them in memory.
const searchBytesMax = 32 << 20

// A Search finds the signatures of one image in one repository. It must be used only once.
type Search struct {
	Source graph.Source
	// Blob reads a blob of a signature.
	Blob func(ocispec.Descriptor) ([]byte, error)
	// Enough, if not nil, reports whether the search may end with these signatures.
	Enough func([]trust.Signature) bool

	// Found has the manifests of the signatures that Run has returned.
	Found []graph.Node

	signatures []trust.Signature
	checked    int   // how many signatures Enough has seen
	bytes      int64 // read so far
}

// Run returns the signatures under the tag of cosign, and among all referrers of the image. If it returns an error,
// there may be more signatures than it returns.
func (s *Search) Run(ctx context.Context, image digest.Digest) ([]trust.Signature, error) {
	tagFailed := s.readTag(ctx, trust.Tag(image))
	if s.done() {
		return s.signatures, nil
	}
	referrers, listFailed := graph.Referrers(ctx, s.Source, image)
	referrers = slices.DeleteFunc(referrers, func(a graph.Attachment) bool { return !maySign(a.ArtifactType) })
	slices.SortStableFunc(referrers, func(a, b graph.Attachment) int { return rank(a) - rank(b) })
	var blocked error
	for _, a := range referrers {
		switch err := s.read(ctx, a.Digest); {
		case errors.Is(err, graph.ErrBlocked): // a blocked SBOM must not hide a later signature
			blocked = err
		case err != nil || s.done():
			return s.signatures, err
		}
	}
	return s.signatures, cmp.Or(tagFailed, listFailed, blocked)
}

// maySign reports whether a referrer that is listed with this type may be a signature. Some clients and registries list
// no type, or that of the configuration.
func maySign(listed string) bool {
	return trust.Beside(listed) || listed == "" || listed == ocispec.MediaTypeEmptyJSON || manifest.IsImageConfig(listed)
}

// rank orders referrers, so that likely signatures are read first.
func rank(a graph.Attachment) int {
	if trust.Beside(a.ArtifactType) && !trust.Attests(a.Annotations) {
		return 0
	}
	return 1
}

// done calls Enough whenever the signatures have doubled, because each call verifies all of them.
func (s *Search) done() bool {
	if s.Enough == nil || len(s.signatures) < max(2*s.checked, 1) {
		return false
	}
	s.checked = len(s.signatures)
	return s.Enough(s.signatures)
}

// readTag adds the signatures under a tag.
func (s *Search) readTag(ctx context.Context, tag string) error {
	d, err := s.Source.Resolve(ctx, tag)
	if d != "" {
		return cmp.Or(s.read(ctx, d, tag), err)
	}
	if errors.Is(err, graph.ErrAbsent) {
		return nil
	}
	return err
}

// read adds the signatures in a manifest.
func (s *Search) read(ctx context.Context, d digest.Digest, tags ...string) error {
	if s.bytes > searchBytesMax {
		return plain.Limitf("the signatures are over the limit of %d MiB", searchBytesMax>>20)
	}
	mediaType, payload, err := s.Source.Manifest(ctx, d)
	if errors.Is(err, graph.ErrAbsent) { // a fallback index still lists deleted referrers
		return nil
	}
	if err != nil {
		return err
	}
	s.bytes += int64(len(payload))
	blobs := map[digest.Digest][]byte{} // the signatures of cosign 2 share one blob
	found, err := trust.Read(payload, func(b ocispec.Descriptor) ([]byte, error) {
		if content, known := blobs[b.Digest]; known {
			return content, nil
		}
		content, err := s.Blob(b)
		blobs[b.Digest] = content
		s.bytes += int64(len(content))
		return content, err
	})
	if len(found) > 0 {
		s.signatures = append(s.signatures, found...)
		s.Found = append(s.Found, graph.Node{
			MediaType: mediaType, Digest: d, Payload: payload, Tags: tags,
		})
	}
	return err
}
