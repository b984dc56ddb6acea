package bundle_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/airgap/bundle"
)

func TestACopyOfASwiftContainerIsAVolume(t *testing.T) {
	top, d := t.TempDir(), digest.FromString("{}")
	dir := filepath.Join(top, "files/docker/registry/v2/blobs/sha256", d.Encoded()[:2], d.Encoded())
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "data"), []byte("{}"), 0o600); err != nil {
		t.Fatal(err)
	}
	v, err := bundle.OpenVolume(top)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := v.Document(d); err != nil {
		t.Error(err)
	}
}
