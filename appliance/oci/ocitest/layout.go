package ocitest

import (
	"maps"
	"os"
	"path/filepath"
	"testing"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

// Contents returns all manifests and blobs of the image.
func (i Image) Contents() map[digest.Digest][]byte {
	contents := map[digest.Digest][]byte{i.Digest: i.Payload}
	for _, b := range i.Blobs {
		contents[b.Digest] = b.Content
	}
	for _, entry := range i.Entries {
		maps.Copy(contents, entry.Contents())
	}
	return contents
}

// WriteLayout writes the image to dir as an OCI layout, and returns dir. The tag may be empty.
func (i Image) WriteLayout(t testing.TB, dir, tag string) string {
	t.Helper()
	if tag != "" {
		i.Annotations = map[string]string{ocispec.AnnotationRefName: tag}
	}
	blobs := filepath.Join(dir, "blobs", "sha256")
	check(t, os.MkdirAll(blobs, 0o700))
	for d, content := range i.Contents() {
		check(t, os.WriteFile(filepath.Join(blobs, d.Encoded()), content, 0o600))
	}
	check(t, os.WriteFile(filepath.Join(dir, "index.json"), Index(i).Payload, 0o600))
	check(t, os.WriteFile(filepath.Join(dir, "oci-layout"), []byte(`{"imageLayoutVersion":"1.0.0"}`), 0o600))
	return dir
}
