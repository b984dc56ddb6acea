package catalog_test

import (
	"encoding/base64"
	"fmt"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/meta"
)

// cosign 3.0 annotates all its bundles as signatures.
func TestTheKindOfABundleIsThatOfItsStatement(t *testing.T) {
	const bundleType, signs = "application/vnd.dev.sigstore.bundle.v0.3+json", "https://sigstore.dev/cosign/sign/v1"
	for statement, want := range map[string]string{
		`{"predicateType":"` + signs + `"}`:             api.KindSignature,
		`{"predicateType":"https://spdx.dev/Document"}`: api.KindAttestation,
		`unreadable`: api.KindBundle,
	} {
		w := newWorld(t)
		bundle := fmt.Appendf(nil, `{"dsseEnvelope":{"payload":%q,"signatures":[{}]}}`,
			base64.StdEncoding.EncodeToString([]byte(statement)))
		w.blobs[digest.FromBytes(bundle)] = bundle
		payload := fmt.Appendf(nil, `{"schemaVersion":2,"artifactType":%q,"layers":[{"digest":%q,"size":%d}]}`,
			bundleType, digest.FromBytes(bundle), len(bundle))
		err := w.store.PutManifest(t.Context(), meta.PutManifest{
			Repo: "app", Digest: digest.FromBytes(payload), MediaType: "application/vnd.oci.image.manifest.v1+json",
			Payload: payload, Subject: w.push("app", "1", 1), ArtifactType: bundleType,
			Annotations: map[string]string{"dev.sigstore.bundle.predicateType": signs},
		})
		if err != nil {
			t.Fatal(err)
		}
		image, err := w.Image(t.Context(), api.Viewer{}, "app", "1")
		if err != nil || len(image.Referrers) != 1 || image.Referrers[0].Kind != want {
			t.Errorf("%s: referrers %+v (%v), want a %s", statement, image.Referrers, err, want)
		}
		itself, err := w.Image(t.Context(), api.Viewer{}, "app", digest.FromBytes(payload).String())
		if err != nil || itself.Kind != want {
			t.Errorf("%s: kind %q (%v), want %s", statement, itself.Kind, err, want)
		}
	}
}
