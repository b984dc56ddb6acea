// Package scantest makes layers and vulnerability databases for tests. It does not link Trivy.
package scantest

import (
	"archive/zip"
	"bytes"
	"context"
	"io"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/scans/scan"
)

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Zip returns a jar or an egg.
func Zip(t testing.TB, name string, files ...ocitest.File) ocitest.File {
	var b strings.Builder
	archive := zip.NewWriter(&b)
	for _, f := range files {
		w, err := archive.Create(f.Name)
		check(t, err)
		_, err = io.WriteString(w, f.Content)
		check(t, err)
	}
	check(t, archive.Close())
	return ocitest.Text(name, b.String())
}

// Blob returns a blob with that content.
func Blob(content []byte) scan.Blob {
	return scan.Blob{
		Digest: digest.FromBytes(content), Size: int64(len(content)),
		Open: func(context.Context) (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(content)), nil },
	}
}

// Image returns an image with these layers.
func Image(layers ...[]byte) scan.Image {
	image := scan.Image{ConfigType: ocispec.MediaTypeImageConfig}
	for _, layer := range layers {
		image.Layers = append(image.Layers, scan.Layer{Digest: digest.FromBytes(layer)})
	}
	return image
}

// Records collects the output of a worker.
type Records struct {
	Vulnerabilities []scan.Vulnerability
	Packages        []scan.Package
	Results         []scan.Result
}

// Add adds a record.
func (r *Records) Add(record scan.Record) error {
	switch {
	case record.Vulnerability != nil:
		r.Vulnerabilities = append(r.Vulnerabilities, *record.Vulnerability)
	case record.Package != nil:
		r.Packages = append(r.Packages, *record.Package)
	default:
		r.Results = append(r.Results, *record.Result)
	}
	return nil
}
