package scan

import (
	"slices"
	"strings"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

// Applicable reports whether the manifest is a container image, and not a chart, a signature or another artifact. Only
// the layers of such an image need an inventory.
func (i Image) Applicable() bool {
	switch i.ConfigType {
	case ocispec.MediaTypeImageConfig, "application/vnd.docker.container.image.v1+json":
		// Signatures and attestations have the config of an image, but JSON in their layers.
		return len(i.Layers) == 0 || slices.ContainsFunc(i.Layers, func(l Layer) bool {
			return !strings.HasSuffix(l.MediaType, "json")
		})
	case "application/octet-stream", "application/json", "text/html", "": // old clients wrote these, and Docker runs them
		return slices.ContainsFunc(i.Layers, func(l Layer) bool {
			return strings.Contains(l.MediaType, ".image.rootfs.") || strings.Contains(l.MediaType, ".image.layer.")
		})
	}
	return false
}

// Encrypted reports whether the layer is encrypted. It then needs no inventory.
func (l Layer) Encrypted() bool { return strings.HasSuffix(l.MediaType, "+encrypted") }
