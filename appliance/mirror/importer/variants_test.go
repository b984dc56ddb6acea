package importer_test

import (
	"encoding/json"
	"slices"
	"testing"
	"time"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/api"
)

// lowerVariants adds the tag 1, with an attestation and with the blobs a, b and c for amd64, arm/v5 and arm/v6.
func (w *world) lowerVariants() {
	entry := func(blob string, p ocispec.Platform) ocispec.Descriptor {
		return ocispec.Descriptor{MediaType: ocispec.MediaTypeImageManifest, Digest: w.far.image("", blob, ""), Platform: &p}
	}
	entries := []ocispec.Descriptor{
		entry("a", ocispec.Platform{OS: "linux", Architecture: "amd64"}),
		entry("b", ocispec.Platform{OS: "linux", Architecture: "arm", Variant: "v5"}),
		entry("c", ocispec.Platform{OS: "linux", Architecture: "arm", Variant: "v6"}),
		entry("d", ocispec.Platform{OS: "unknown", Architecture: "unknown"}),
	}
	entries[3].Annotations = map[string]string{"vnd.docker.reference.digest": entries[0].Digest.String()}

	payload, err := json.Marshal(map[string]any{"schemaVersion": 2, "manifests": entries})
	w.must(err)
	w.far.put("1", payload)
}

func TestAnImportTakesTheHighestLowerVariant(t *testing.T) {
	for _, mode := range []string{"PreserveOriginal", "Legacy"} {
		inWorld(t, func(w *world) {
			w.lowerVariants()
			q := api.ImportRequest{Source: source + ":1", Mode: mode, Platforms: []string{"linux/arm/v7", "linux/s390x"}}
			report, err := w.importer.Import(w.t.Context(), q, "ann", nil)
			w.must(err)
			w.wantStored("c")
			if !slices.Contains(report.Notes, source+":1 has no image for linux/s390x") {
				w.t.Errorf("%s: the notes are %q", mode, report.Notes)
			}
		})
	}
}

func TestAMirrorTakesTheHighestLowerVariantAndCompletesItsImages(t *testing.T) {
	inWorld(t, func(w *world) {
		w.lowerVariants()
		upstream := hourly("")
		upstream.Mirror[0].Platforms = []string{"linux/arm/v7"}
		w.node.set(upstream)
		w.pass(look)
		w.wantStored("c")

		upstream.Mirror[0].Platforms = []string{"linux/arm/v5"} // like an upgrade, this changes no digest of the settings
		w.node.set(upstream)
		w.pass(time.Hour + look)
		w.wantStored("bc")
	})
}
