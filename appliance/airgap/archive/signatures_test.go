package archive_test

import (
	"maps"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/payload"
	"skerry.dev/skerry/appliance/openshift/release/releasetest"
)

func TestSignaturesOfOCMirrorBecomeArtifacts(t *testing.T) {
	const data, repository = "docker/registry/v2/", "openshift/release-images"
	dir, r := t.TempDir(), releasetest.New(t, releasetest.Spec{Version: "4.20.3"})
	for _, b := range append(r.Blobs, r.Manifest) {
		d := digest.FromBytes(b).Encoded()
		write(t, dir, data+"blobs/sha256/"+d[:2]+"/"+d+"/data", string(b))
	}
	write(t, dir, data+"repositories/"+repository+"/_manifests/tags/4.20.3-x86_64/current/link", r.Digest.String())
	signature := releasetest.NewKey(t).Sign(t, r.Digest)
	write(t, dir, "working-dir/signatures/4.20.3-x86_64-sha256-"+r.Digest.Encoded(), string(signature))
	write(t, dir, "working-dir/signatures/4.20.1-x86_64-sha256-"+digest.FromString("earlier").Encoded(), "earlier")

	artifact := releasetest.Of(payload.Signature(r.Descriptor, signature)).Digest
	want := map[string]digest.Digest{
		repository + ":4.20.3-x86_64": r.Digest, repository + "@" + artifact.String(): artifact,
	}
	plain, compressed := packed(t, dir)
	for _, path := range []string{dir, plain, compressed} {
		if got := found(t, path); !maps.Equal(got, want) {
			t.Errorf("%s: %v, want %v", path, got, want)
		}
	}
}
