package api_test

import (
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/meta"
)

func TestArtifactKind(t *testing.T) {
	const bundle = "application/vnd.dev.sigstore.bundle.v0.3+json"
	bare := meta.Tag("sha256-" + digest.FromString("image").Encoded())
	for _, c := range []struct {
		tag                           meta.Tag
		artifactType, predicate, want string
	}{
		{"", bundle, "https://sigstore.dev/cosign/sign/v1", "signature"},
		{"", bundle, "https://spdx.dev/Document", "attestation"},
		{"", "application/vnd.dev.cosign.artifact.sbom.v1+json", "", "SBOM"},
		{"", "application/vnd.cncf.notary.signature", "", "signature"},
		{"", "application/spdx+json", "", "SBOM (SPDX)"},
		{bare + ".sig", "", "", "signature"},
		{bare + ".att", "", "", "attestation"},
		{bare + ".sbom", "", "", "SBOM"},
		{bare, "", "", ""},
		{"1.0.sbom", "", "", ""},
	} {
		annotations := map[string]string{"dev.sigstore.bundle.predicateType": c.predicate}
		if got := api.ArtifactKind(c.tag, c.artifactType, annotations); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
