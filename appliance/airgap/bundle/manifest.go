package bundle

import (
	"strings"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/graph"
	"skerry.dev/skerry/appliance/oci/manifest"
)

// references holds the blobs and manifests to which a manifest refers.
type references struct {
	mediaType string // "" if the manifest has no mediaType field
	blobs     []ocispec.Descriptor
	optional  []ocispec.Descriptor // see [graph.Node]
	manifests []ocispec.Descriptor // the children of an index; a registry accepts the index without them
	subject   digest.Digest        // the manifest to which this manifest is attached, or ""
	artifact  string               // the artifactType, or else the media type of the configuration
}

// parseManifest parses a manifest of any type that a registry accepts, and returns its references.
func parseManifest(payload []byte) (references, error) {
	m, err := manifest.Read(payload)
	if err != nil {
		return references{}, err
	}
	return referencesOf(m), nil
}

// referencesOf returns the references of a manifest.
func referencesOf(m manifest.Manifest) references {
	r := m.References()
	parts := graph.PartsOf(m, func(ocispec.Descriptor) bool { return false })
	return references{
		mediaType: r.MediaType, subject: r.Subject, artifact: r.ArtifactType,
		blobs: parts.Blobs, optional: parts.Optional, manifests: parts.Entries,
	}
}

// require adds the optional blobs that travel to the blobs. Other entries of an unknown type count as manifests.
func (r *references) require(travels func(digest.Digest) bool) {
	for _, b := range r.optional {
		if travels(b.Digest) {
			r.blobs = append(r.blobs, b)
		} else if !manifest.IsForeign(b.MediaType) {
			r.manifests = append(r.manifests, b)
		}
	}
}

// typeOf returns the media type of the manifest. The manifest's own field wins, because the declared type sent may be
// wrong. If neither is usable, typeOf infers the type from the content.
func (r references) typeOf(sent string) string {
	sent, _, _ = strings.Cut(sent, ";")
	switch {
	case r.mediaType != "":
		return r.mediaType
	case manifest.IsManifest(sent):
		return sent
	case len(r.manifests) > 0:
		return ocispec.MediaTypeImageIndex
	}
	return ocispec.MediaTypeImageManifest
}

// layoutPath returns the path of a blob in an OCI image layout.
func layoutPath(d digest.Digest) string {
	return "blobs/" + d.Algorithm().String() + "/" + d.Encoded()
}
