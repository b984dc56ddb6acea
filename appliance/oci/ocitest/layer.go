package ocitest

import (
	"archive/tar"
	"bytes"
	"cmp"
	"io"
	"maps"
	"slices"
	"testing"

	"github.com/klauspost/compress/gzip"
)

// A File is an entry of a layer or of a jar.
type File struct {
	Name, Content     string
	Mode              int64 // 0644 by default
	HardLink, Symlink string
}

// Text returns an ordinary file.
func Text(name, content string) File { return File{Name: name, Content: content} }

// Texts returns ordinary files. Names and contents alternate.
func Texts(pairs ...string) (files []File) {
	for pair := range slices.Chunk(pairs, 2) {
		files = append(files, Text(pair[0], pair[1]))
	}
	return files
}

// Files returns ordinary files, sorted by name.
func Files(contents map[string]string) (files []File) {
	for _, name := range slices.Sorted(maps.Keys(contents)) {
		files = append(files, Text(name, contents[name]))
	}
	return files
}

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
func Layer(t testing.TB, files ...File) []byte { return Gzip(t, Tar(t, files...)) }

// Gzip compresses content.
func Gzip(t testing.TB, content []byte) []byte {
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	_, err := z.Write(content)
	check(t, cmp.Or(err, z.Close()))
	return b.Bytes()
}
