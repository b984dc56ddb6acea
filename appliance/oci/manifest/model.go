package manifest

import (
	"slices"
	"strings"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

// HasPlatform reports whether the configuration of m names the platform on which it runs. Indexes and artifacts have no
// such configuration. A model of Ollama claims linux/amd64, but runs on every platform.
func (m Manifest) HasPlatform() bool {
	isModel := slices.ContainsFunc(m.Layers, func(layer ocispec.Descriptor) bool {
		return strings.HasPrefix(layer.MediaType, "application/vnd.ollama.")
	})
	return m.Config != nil && IsImageConfig(m.Config.MediaType) && !isModel
}
