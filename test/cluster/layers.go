//go:build cluster

package cluster

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/ocitest"
)

// writeLayout writes a random image as an OCI layout with the tag latest, and returns the digest of its manifest.
func writeLayout(t testing.TB, dir string, layers, size int) digest.Digest {
	t.Helper()
	config := ocispec.Image{
		Architecture: runtime.GOARCH, OS: "linux", RootFS: ocispec.RootFS{Type: "layers"},
	}
	var blobs []ocitest.Blob
	for i := range layers {
		content := make([]byte, size)
		_, _ = rand.Read(content) // never fails
		raw := ocitest.Tar(t, ocitest.Text(fmt.Sprint("file", i), string(content)))
		config.RootFS.DiffIDs = append(config.RootFS.DiffIDs, digest.FromBytes(raw))
		config.History = append(config.History, ocispec.History{CreatedBy: fmt.Sprint("layer ", i)})
		blobs = append(blobs, ocitest.NewBlob(ocispec.MediaTypeImageLayerGzip, ocitest.Gzip(t, raw)))
	}
	built := ocitest.New(ocitest.Config(encode(t, config)), blobs...)
	built.WriteLayout(t, dir, "latest")
	return built.Digest
}

func encode(t testing.TB, v any) []byte {
	t.Helper()
	b, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func writeFile(t testing.TB, path string, content []byte) {
	t.Helper()
	err := os.MkdirAll(filepath.Dir(path), 0o700)
	if err == nil {
		err = os.WriteFile(path, content, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}
