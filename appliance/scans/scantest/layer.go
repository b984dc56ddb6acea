// Package scantest makes layers and vulnerability databases for tests. It does not link Trivy.
package scantest

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"cmp"
	"context"
	"io"
	"strings"
	"testing"

	"github.com/klauspost/compress/gzip"
	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/scans/scan"
)

// A File is an entry of a layer or of a jar.
type File struct {
	Name, Content     string
	Mode              int64 // 0644 by default
	HardLink, Symlink string
}

// Text returns an ordinary file.
func Text(name, content string) File { return File{Name: name, Content: content} }

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Tar returns a layer without compression.
func Tar(t testing.TB, files ...File) []byte {
	var b bytes.Buffer
	archive := tar.NewWriter(&b)
	for _, f := range files {
		h := tar.Header{Name: f.Name, Mode: cmp.Or(f.Mode, 0o644), Size: int64(len(f.Content))}
		switch {
		case f.HardLink != "":
			h.Typeflag, h.Linkname = tar.TypeLink, f.HardLink
		case f.Symlink != "":
			h.Typeflag, h.Linkname = tar.TypeSymlink, f.Symlink
		}
		check(t, archive.WriteHeader(&h))
		_, err := io.WriteString(archive, f.Content)
		check(t, err)
	}
	check(t, archive.Close())
	return b.Bytes()
}

// Layer returns a layer that is compressed with gzip.
func Layer(t testing.TB, files ...File) []byte {
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	_, err := z.Write(Tar(t, files...))
	check(t, cmp.Or(err, z.Close()))
	return b.Bytes()
}

// Zip returns a jar or an egg.
func Zip(t testing.TB, name string, files ...File) File {
	var b strings.Builder
	archive := zip.NewWriter(&b)
	for _, f := range files {
		w, err := archive.Create(f.Name)
		check(t, err)
		_, err = io.WriteString(w, f.Content)
		check(t, err)
	}
	check(t, archive.Close())
	return Text(name, b.String())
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
