package manifest

import (
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

// References are what the metadata records of a manifest.
type References struct {
	MediaType    string
	Blobs        []digest.Digest // config and layers, which the repository must have
	Foreign      []digest.Digest // non-distributable layers, which may be elsewhere
	Manifests    []digest.Digest // the children of an index, some of which may be missing
	Either       []Reference     // blobs or manifests; only the repository can tell
	Subject      digest.Digest   // empty if there is none
	ArtifactType string
	Annotations  map[string]string // only with a subject, because lists of referrers show them
}

// A Reference refers to a blob or a manifest, see [References.Either].
type Reference struct {
	Digest digest.Digest
	Sparse bool // may be missing, like a child of an index
}

// References sorts the descriptors of m by their fields and their media types.
func (m Manifest) References() References {
	r := References{MediaType: m.MediaType, ArtifactType: m.ArtifactType}
	r.Blobs = slices.Grow(r.Blobs, len(m.Layers)+1)
	for _, d := range m.Layers {
		if IsForeign(d.MediaType) {
			r.Foreign = append(r.Foreign, d.Digest)
		} else {
			r.addBlob(d)
		}
	}
	for _, d := range m.Blobs {
		r.addBlob(d)
	}
	for _, d := range m.Manifests {
		if IsManifest(d.MediaType) {
			r.Manifests = append(r.Manifests, d.Digest)
		} else { // build caches are indexes whose entries are layers
			r.Either = append(r.Either, Reference{Digest: d.Digest, Sparse: !strings.Contains(d.MediaType, ".layer.")})
		}
	}
	if m.Config != nil {
		r.addBlob(*m.Config)
		if r.ArtifactType == "" {
			r.ArtifactType = m.Config.MediaType
		}
	}
	if m.Subject != nil {
		r.Subject = m.Subject.Digest
		r.Annotations = m.Annotations
	}
	return r
}

func (r *References) addBlob(d ocispec.Descriptor) {
	if IsManifest(d.MediaType) {
		r.Either = append(r.Either, Reference{Digest: d.Digest})
	} else {
		r.Blobs = append(r.Blobs, d.Digest)
	}
}

// Sizes returns the sizes that m declares for its blobs and manifests, by digest.
func (m Manifest) Sizes() map[digest.Digest]int64 {
	sizes := map[digest.Digest]int64{}
	if m.Config != nil {
		sizes[m.Config.Digest] = m.Config.Size
	}
	for _, d := range slices.Concat(m.Layers, m.Blobs, m.Manifests) {
		sizes[d.Digest] = d.Size
	}
	return sizes
}
