//go:build clients

package clients

import (
	"archive/tar"
	"compress/gzip"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

// images is where the images of this run are built, once, for all tests.
var images string

func TestMain(m *testing.M) {
	os.Exit(func() int {
		dir, err := os.MkdirTemp("", "skerry-images-")
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
		defer os.RemoveAll(dir)
		images = dir
		return m.Run()
	}())
}

// A layout is an image in a directory, in the form of the OCI image layout.
type layout struct {
	dir      string
	manifest digest.Digest
	bytes    int64 // of all its blobs
}

// A source describes a layer of generated files. Equal sources give equal layers on every machine.
type source struct {
	root  string // directory of the files, and the seed of their content
	bytes int64  // of all files together
	as    string // media type
}

// debianImage is an image of about 100 MB, its layers packed in the three ways
// there are.
var debianImage = sync.OnceValues(func() (layout, error) {
	return build(filepath.Join(images, "debian"), []source{
		{"etc", 64 << 10, ocispec.MediaTypeImageLayerGzip},
		{"usr/lib", 70 << 20, ocispec.MediaTypeImageLayerGzip},
		{"usr/bin", 70 << 20, ocispec.MediaTypeImageLayerZstd},
		{"usr/share", 20 << 20, ocispec.MediaTypeImageLayer},
	})
})

// gzipImage is a smaller one with only gzip layers, which Docker's formats
// need. It shares a layer with debianImage.
var gzipImage = sync.OnceValues(func() (layout, error) {
	return build(filepath.Join(images, "gzip"), []source{
		{"etc", 64 << 10, ocispec.MediaTypeImageLayerGzip},
		{"usr/share", 20 << 20, ocispec.MediaTypeImageLayerGzip},
	})
})

// tinyImage is one to have another.
var tinyImage = sync.OnceValues(func() (layout, error) {
	return build(filepath.Join(images, "tiny"), []source{
		{"etc", 64 << 10, ocispec.MediaTypeImageLayerGzip},
	})
})

// image returns what one of the functions above built.
func image(t *testing.T, built func() (layout, error)) layout {
	t.Helper()
	l, err := built()
	if err != nil {
		t.Fatalf("build image: %v", err)
	}
	return l
}

// build makes an image of sources.
func build(dir string, sources []source) (layout, error) {
	l := layout{dir: dir}
	if err := os.MkdirAll(filepath.Join(dir, "blobs", "sha256"), 0o755); err != nil {
		return l, err
	}
	config := ocispec.Image{
		Created:      &time.Time{},
		Architecture: runtime.GOARCH, OS: "linux",
		Config: ocispec.ImageConfig{Cmd: []string{"/usr/bin/true"}, Labels: map[string]string{"made-of": "noise"}},
		RootFS: ocispec.RootFS{Type: "layers"},
	}
	manifest := ocispec.Manifest{SchemaVersion: 2, MediaType: ocispec.MediaTypeImageManifest}
	for _, c := range sources {
		desc, diffID, err := l.layer(c)
		if err != nil {
			return l, fmt.Errorf("pack %s: %w", c.root, err)
		}
		manifest.Layers = append(manifest.Layers, desc)
		config.RootFS.DiffIDs = append(config.RootFS.DiffIDs, diffID)
		config.History = append(config.History, ocispec.History{Created: &time.Time{}, CreatedBy: "files of " + c.root})
	}
	var err error
	if manifest.Config, err = l.put(ocispec.MediaTypeImageConfig, config); err != nil {
		return l, err
	}
	desc, err := l.put(ocispec.MediaTypeImageManifest, manifest)
	if err != nil {
		return l, err
	}
	l.manifest = desc.Digest
	desc.Annotations = map[string]string{ocispec.AnnotationRefName: "latest"}
	index := ocispec.Index{SchemaVersion: 2, Manifests: []ocispec.Descriptor{desc}}
	return l, errors.Join(
		writeJSON(filepath.Join(dir, "index.json"), index),
		writeJSON(filepath.Join(dir, "oci-layout"), ocispec.ImageLayout{Version: "1.0.0"}),
	)
}

// put writes v as a blob.
func (l *layout) put(mediaType string, v any) (ocispec.Descriptor, error) {
	b, err := json.Marshal(v)
	if err != nil {
		return ocispec.Descriptor{}, err
	}
	d := digest.FromBytes(b)
	l.bytes += int64(len(b))
	desc := ocispec.Descriptor{MediaType: mediaType, Digest: d, Size: int64(len(b))}
	return desc, os.WriteFile(l.blob(d), b, 0o644)
}

func (l *layout) blob(d digest.Digest) string {
	return filepath.Join(l.dir, "blobs", string(d.Algorithm()), d.Encoded())
}

// layer packs the files of c and returns the blob and the digest of the
// tar archive in it.
func (l *layout) layer(c source) (ocispec.Descriptor, digest.Digest, error) {
	desc := ocispec.Descriptor{MediaType: c.as}
	temp, err := os.Create(filepath.Join(l.dir, "layer"))
	if err != nil {
		return desc, "", err
	}
	defer temp.Close()
	packed, raw := digest.Canonical.Digester(), digest.Canonical.Digester()
	blob := io.MultiWriter(temp, packed.Hash())
	packer, err := pack(c.as, blob)
	if err != nil {
		return desc, "", err
	}
	err = errors.Join(archive(io.MultiWriter(packer, raw.Hash()), c), packer.Close())
	if err != nil {
		return desc, "", err
	}
	desc.Digest = packed.Digest()
	if desc.Size, err = temp.Seek(0, io.SeekCurrent); err != nil {
		return desc, "", err
	}
	l.bytes += desc.Size
	return desc, raw.Digest(), os.Rename(temp.Name(), l.blob(desc.Digest))
}

// pack compresses what is written to it into w, as the media type says.
func pack(mediaType string, w io.Writer) (io.WriteCloser, error) {
	switch mediaType {
	case ocispec.MediaTypeImageLayerGzip:
		return gzip.NewWriterLevel(w, gzip.BestSpeed)
	case ocispec.MediaTypeImageLayerZstd:
		cmd := exec.Command("zstd", "-q", "-1", "-c", "-")
		cmd.Stdout, cmd.Stderr = w, os.Stderr
		in, err := cmd.StdinPipe()
		if err != nil {
			return nil, err
		}
		return command{in, cmd}, cmd.Start()
	default:
		return whole{w}, nil
	}
}

// A command is the input of a running command; Close waits for its end.
type command struct {
	io.WriteCloser
	cmd *exec.Cmd
}

func (c command) Close() error { return errors.Join(c.WriteCloser.Close(), c.cmd.Wait()) }

// A whole is a writer with nothing to close.
type whole struct{ io.Writer }

func (whole) Close() error { return nil }

// archive writes the files of c as a tar archive, as if root had made them at the epoch.
func archive(w io.Writer, c source) error {
	const fileMax = 1 << 20
	noise := rand.NewChaCha8(sha256.Sum256([]byte(c.root)))
	random := rand.New(noise)
	var text strings.Builder
	for text.Len() < fileMax {
		fmt.Fprintf(&text, "word%x ", random.Uint32N(1<<12))
	}
	tw := tar.NewWriter(w)
	for n, left := 0, c.bytes; left > 0; n++ {
		size := min(left, 1+random.Int64N(fileMax))
		left -= size
		head := tar.Header{
			Name: fmt.Sprintf("%s/%d", c.root, n), Size: size, Mode: 0o755, ModTime: time.Unix(0, 0), Format: tar.FormatPAX,
		}
		link := head
		link.Name, link.Typeflag, link.Linkname, link.Size = head.Name+".link", tar.TypeSymlink, filepath.Base(head.Name), 0
		if err := errors.Join(tw.WriteHeader(&link), tw.WriteHeader(&head)); err != nil {
			return err
		}
		// Half of each file cannot be compressed.
		_, err := io.CopyN(tw, noise, size/2)
		if err == nil {
			_, err = io.WriteString(tw, text.String()[:size-size/2])
		}
		if err != nil {
			return err
		}
	}
	return tw.Close()
}

func writeJSON(path string, v any) error {
	b, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return os.WriteFile(path, b, 0o644)
}

// checkLayout compares an image that came back, as an OCI layout, with the one
// that was pushed: the same manifest, and every blob what its name says.
func checkLayout(t *testing.T, dir string, want layout) {
	t.Helper()
	var index ocispec.Index
	b, err := os.ReadFile(filepath.Join(dir, "index.json"))
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(b, &index); err != nil {
		t.Fatal(err)
	}
	if len(index.Manifests) != 1 || index.Manifests[0].Digest != want.manifest {
		t.Errorf("came back as %v, want %s", index.Manifests, want.manifest)
	}
	if n := checkBlobs(t, filepath.Join(dir, "blobs", "sha256")); n != want.bytes {
		t.Errorf("%d bytes came back, want %d", n, want.bytes)
	}
}

// checkBlobs hashes every file of a directory whose files are named by their
// sha256, and returns their size.
func checkBlobs(t *testing.T, dir string) (total int64) {
	t.Helper()
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		f, err := os.Open(filepath.Join(dir, e.Name()))
		if err != nil {
			t.Fatal(err)
		}
		digester := digest.SHA256.Digester()
		n, err := io.Copy(digester.Hash(), f)
		if err := errors.Join(err, f.Close()); err != nil {
			t.Fatal(err)
		}
		if got := digester.Digest().Encoded(); got != e.Name() {
			t.Errorf("blob %s has the bytes of %s", e.Name(), got)
		}
		total += n
	}
	return total
}
