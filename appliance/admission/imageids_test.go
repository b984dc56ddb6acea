package admission_test

import (
	"fmt"
	"testing"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/oci/ocitest"
)

func TestOnlyAContainerImageHasAnImageID(t *testing.T) {
	text := fmt.Sprintf(`{"rootfs":{"type":"layers","diff_ids":[%q]}}`, digest.FromString("layer"))
	config, layer := ocitest.Config(text), ocitest.NewBlob(ocispec.MediaTypeImageLayer, "layer")
	image := ocitest.New(config, layer)
	if got := admission.ImageID(image.Payload); got != config.Digest {
		t.Errorf("got %q, want the digest of the configuration", got)
	}
	for name, other := range map[string]ocitest.Image{
		"index":               ocitest.Index(image),
		"empty configuration": ocitest.New(ocitest.Config("{}"), layer),
		"attestation":         ocitest.New(config, ocitest.NewBlob("application/vnd.in-toto+json", "{}")),
		"chart":               ocitest.New(ocitest.NewBlob("application/vnd.cncf.helm.config.v1+json", text), layer),
	} {
		if got := admission.ImageID(other.Payload); got != "" {
			t.Errorf("%s: got %s", name, got)
		}
	}
}
