package bundle

import (
	"bytes"
	"context"
	"fmt"
	"io"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/manifest"
)

// LoadedConfig returns the configuration of an image that was loaded into another vendor's registry. It asks the
// registry only if the source leaves that blob out, because the account may be unable to pull.
func (t Target) LoadedConfig(ctx context.Context, from Source, image Named) (config ocispec.Image, err error) {
	open := Opener(func(kind string, d digest.Digest) (io.ReadCloser, error) {
		text, err := from.Document(d)
		if err != nil && kind == "blobs" && t.foreign != nil {
			body, _, err := t.foreign.Client.Blob(ctx, t.foreign.at(image.Repository), d, 0, -1)
			return body, err
		}
		return io.NopCloser(bytes.NewReader(text)), err
	})

	m, err := open.Image(image.Digest)
	if err != nil {
		return config, err
	}
	if m.Config == nil {
		return config, fmt.Errorf("%s has no configuration", image.Digest)
	}

	text, err := open.read("blobs", m.Config.Digest)
	if err != nil {
		return config, err
	}
	err = manifest.Decode(text, &config)
	return config, err
}
