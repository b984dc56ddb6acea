package scan

import (
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/manifest"
)

// ImageOf returns the image that a stored manifest describes.
func ImageOf(d digest.Digest, payload []byte) Image {
	i := Image{Digest: d}
	parts := manifest.Stored(payload)
	if parts.Config != nil {
		i.ConfigType = parts.Config.MediaType
	}
	for _, l := range parts.Layers {
		i.Layers = append(i.Layers, Layer{Digest: l.Digest, MediaType: l.MediaType})
	}
	return i
}

// Applicable reports whether the manifest is a container image, and not a chart, a signature or another artifact. Only
// the layers of such an image need an inventory.
func (i Image) Applicable() bool {
	switch i.ConfigType {
	case ocispec.MediaTypeImageConfig, "application/vnd.docker.container.image.v1+json":
		// Signatures, attestations and SBOMs have the config of an image, but documents in their layers.
		return len(i.Layers) == 0 || slices.ContainsFunc(i.Layers, func(l Layer) bool { return !l.Document() })
	case "application/octet-stream", "application/json", "text/html", "": // old clients wrote these, and Docker runs them
		return slices.ContainsFunc(i.Layers, func(l Layer) bool {
			return strings.Contains(l.MediaType, ".image.rootfs.") || strings.Contains(l.MediaType, ".image.layer.")
		})
	}
	return false
}

// Document reports whether the media type is that of a document, such as an SBOM. An unknown type is not one, because
// a runtime may unpack such a layer.
func (l Layer) Document() bool {
	mediaType, _, _ := strings.Cut(strings.ToLower(l.MediaType), ";")
	words := strings.FieldsFunc(mediaType, func(r rune) bool { return strings.ContainsRune("/.+- ", r) })
	has := func(wanted ...string) bool {
		return slices.ContainsFunc(words, func(word string) bool { return slices.Contains(wanted, word) })
	}
	return !has("tar", "rootfs") && !strings.Contains(mediaType, ".image.layer.") && has(
		"text", "json", "jsonl", "xml", "yaml", "sbom", "spdx", "cyclonedx", "syft", "swid", "toto", "dsse", "openvex",
		"signature", "cose", "jose", "jwt")
}

// Encrypted reports whether the layer is encrypted. It then needs no inventory.
func (l Layer) Encrypted() bool { return strings.HasSuffix(l.MediaType, "+encrypted") }
