package payload

import (
	"encoding/json"
	"fmt"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/plain"
)

const (
	// SignatureType is the artifactType of a GPG signature. The subject of the artifact is the release image.
	SignatureType = "application/vnd.skerry.openshift.signature.v1"
	// SignatureBytesMax limits a signature. Those of the vendor have about 1 KiB.
	SignatureBytesMax = 16 << 10
	// SignaturesMax is how many signatures of one release a cluster asks for.
	SignaturesMax = 9

	// GraphDataType is the artifactType of graph data. The layer is the archive of the vendor.
	GraphDataType = "application/vnd.skerry.openshift.graph-data.v1"
	// GraphDataBytesMax limits the packed graph data. Those of the vendor have about 100 KiB.
	GraphDataBytesMax = 16 << 20
	// GraphDataRepository is the repository into which a bundle loads graph data.
	GraphDataRepository = "openshift/graph-data"
	// GraphDataTag is their tag.
	GraphDataTag = "latest"
)

// An Artifact is a manifest with its blobs. The same content always gives the same manifest.
type Artifact struct {
	Manifest []byte
	Blobs    [][]byte
}

// Signature returns the artifact for one GPG signature of a release image.
func Signature(release ocispec.Descriptor, signature []byte) Artifact {
	subject := &ocispec.Descriptor{MediaType: release.MediaType, Digest: release.Digest, Size: release.Size}
	return artifact(SignatureType, "application/pgp-signature", signature, subject)
}

// GraphData returns the artifact for graph data. The archive is a tar file, compressed with gzip.
func GraphData(archive []byte) Artifact {
	return artifact(GraphDataType, ocispec.MediaTypeImageLayerGzip, archive, nil)
}

func artifact(artifactType, mediaType string, content []byte, subject *ocispec.Descriptor) Artifact {
	config := ocispec.DescriptorEmptyJSON
	config.Data = nil
	text, err := json.Marshal(ocispec.Manifest{
		SchemaVersion: 2, MediaType: ocispec.MediaTypeImageManifest, ArtifactType: artifactType,
		Config: config, Subject: subject,
		Layers: []ocispec.Descriptor{{MediaType: mediaType, Digest: digest.FromBytes(content), Size: int64(len(content))}},
	})
	if err != nil {
		panic("a manifest can always be encoded: " + err.Error())
	}
	return Artifact{text, [][]byte{ocispec.DescriptorEmptyJSON.Data, content}}
}

// Content returns the layer of a manifest whose type is [SignatureType] or [GraphDataType]. It returns an error if the
// manifest has another type or form, or if the layer is over its limit.
func Content(text []byte, artifactType string) (ocispec.Descriptor, error) {
	m, err := manifest.Read(text)
	if err != nil {
		return ocispec.Descriptor{}, err
	}
	if m.ArtifactType != artifactType || len(m.Layers) != 1 {
		return ocispec.Descriptor{}, fmt.Errorf("it is not an artifact of the type %s with one layer", artifactType)
	}
	limit := GraphDataBytesMax
	if artifactType == SignatureType {
		limit = SignatureBytesMax
	}
	if m.Layers[0].Size > int64(limit) {
		return ocispec.Descriptor{}, plain.Limitf("its layer is over the limit of %s", plain.Bytes(limit))
	}
	return m.Layers[0], nil
}
