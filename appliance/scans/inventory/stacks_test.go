package inventory_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"io/fs"
	"maps"
	mathrand "math/rand/v2"
	"os"
	"path"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/files"
	"skerry.dev/skerry/appliance/oci/layer"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/scans/inventory"
	"skerry.dev/skerry/appliance/scans/scan"
)

// These tests compare the three users of package layer: scans, bundles (layer.Files) and downloads (files.Image).
//
// In a stack, | separates the layers, and the lowest comes first. An entry is NAME=CONTENT, DIRECTORY:, SYMLINK>TARGET
// or HARDLINK#TARGET. P stands for package.json, the only name here that a scan reads. The result omits directories.
//
// The results are those of podman 4.3 on overlayfs. The image specification decides three cases: podman ignores an
// opaque root, and rejects a whiteout that has no name or names a file of its own layer.
var stacks = []struct{ name, layers, want string }{
	{"directories merge", "a/P=1 | a: a/b/P=2", "a/P=1 a/b/P=2"},
	{"file replaces file", "a/P=1 | a/P=2", "a/P=2"},
	{"names are cleaned", "./a/P=1 /b/P=2 | .: a//c/../P=3", "a/P=3 b/P=2"},
	{"whiteout of a file", "a/P=1 b/P=2 | a/.wh.P=", "b/P=2"},
	{"whiteout of a directory", "a/b/P=1 ab/P=2 | .wh.a=", "ab/P=2"},
	{"deleted directory returns empty", "a/b/P=1 | .wh.a= | a/P=2", "a/P=2"},
	{"whiteout spares its own layer", "a/b/P=1 | a/P=2 .wh.a=", "a/P=2"},
	{"whiteout without a name", "a/b/P=1 | a/b/.wh.= a/b/.wh..= a/b/.wh...=", "a/b/P=1"},
	{"opaque marker first", "a/P=1 b/P=2 | a/.wh..wh..opq= a/b/P=3", "a/b/P=3 b/P=2"},
	{"opaque marker last", "a/b/c/P=1 | a/b/P=2 a/.wh..wh..opq=", "a/b/P=2"},
	{"opaque root", "a/P=1 | b/P=2 .wh..wh..opq=", "b/P=2"},
	{"file replaces directory", "a/b/P=1 | a=2", "a=2"},
	{"replaced directory returns empty", "a/b/P=1 | a=2 | a: a/P=3", "a/P=3"},
	{"empty directory replaces file", "a/P=1 | a/P:", ""},
	{"unlisted parent replaces file", "a/P=1 | a/P/c=2", "a/P/c=2"},
	{"symlink replaces file", "a/P=1 b/P=2 | a/P>../b/P", "a/P>../b/P b/P=2"},
	{"dangling symlink replaces file", "a/P=1 | a/P>c", "a/P>c"},
	{"symlink replaces directory", "a/b/P=1 b/P=2 | a>b", "a>b b/P=2"},
	{"symlink sees an upper target", "a/P>/b/P b/P=1 | b/P=2", "a/P>/b/P b/P=2"},
	{"symlink loop", "a>b b>a P=1", "a>b b>a P=1"},
	{"directory replaces symlink", "b/P=1 a>b | a: a/P=2", "a/P=2 b/P=1"},
	{"unlisted parent replaces symlink", "b/P=1 a>b | a/P=2", "a/P=2 b/P=1"},
	{"path through a symlink of the layer", "a/P=1 | a: b>a b/P=2 c/P#b/P", "a/P=2 b>a c/P=2"},
	{"hard link", "c=1 a/P#c a/b/P#./c", "c=1 a/P=1 a/b/P=1"},
	{"hard link replaces file", "a/P=1 | c=2 a/P#c", "a/P=2 c=2"},
	{"hard link outlives its target", "b/P=1 a/P#b/P | .wh.b=", "a/P=1"},
	{"hard link keeps its content", "b/P=1 a/P#b/P | b/P=2", "a/P=1 b/P=2"},
	{"hard link to a symlink", "a/c=1 b>c a/P#b", "a/c=1 b>c a/P>c"},
}

func TestAllReadersAgreeOnKnownStacks(t *testing.T) {
	for _, s := range stacks {
		t.Run(s.name, func(t *testing.T) { compareReaders(t, s.layers, unpack(s.want)) })
	}
}

func TestAllReadersAgreeWithAModelOnRandomStacks(t *testing.T) {
	for seed := range uint64(50) {
		stack := randomStack(mathrand.New(mathrand.NewPCG(seed, 0)))
		compareReaders(t, stack, unpack(stack))
	}
}

func compareReaders(t *testing.T, stack string, want model) {
	t.Helper()
	check := func(reader string, got, want map[string]string) {
		if !maps.Equal(got, want) {
			t.Fatalf("%s\n%s gives %v, want %v", stack, reader, got, want)
		}
	}
	i := newImage(t, stack)
	check("a scan", i.scan(t), want.packages())
	for _, dir := range []string{"", "a", "a/b"} {
		check("a walk of /"+dir, i.walk(t, dir), want.files(dir))
	}
	got, all := i.download(t), want.files("")
	maps.DeleteFunc(all, func(_, content string) bool { return content == unreadable })
	for name := range got { // a download also enters links to directories
		all[name] = want.read(name)
	}
	check("a download", got, all)
}

// A file has the content of a package.json, with the text of the stack as its version.
const contentStart, contentEnd = `{"name":"a","version":"`, `"}`

func versionIn(content []byte) string {
	return strings.TrimSuffix(strings.TrimPrefix(string(content), contentStart), contentEnd)
}

// An image has the layers of a stack.
type image struct {
	files.Registry
	layers []ocispec.Descriptor
	blobs  map[digest.Digest][]byte
}

func newImage(t *testing.T, stack string) image {
	t.Helper()
	i := image{blobs: map[digest.Digest][]byte{}}
	for text := range strings.SplitSeq(stack, "|") {
		var all []ocitest.File
		for name, value := range entries(text) {
			all = append(all, map[byte]ocitest.File{
				'=': {Name: name, Content: contentStart + value[1:] + contentEnd},
				':': {Name: name + "/"},
				'>': {Name: name, Symlink: value[1:]},
				'#': {Name: name, HardLink: value[1:]},
			}[value[0]])
		}
		blob := ocitest.Tar(t, all...)
		i.blobs[digest.FromBytes(blob)] = blob
		i.layers = append(i.layers, ocispec.Descriptor{Digest: digest.FromBytes(blob), Size: int64(len(blob))})
	}
	return i
}

func (i image) Stream(_ context.Context, _ string, blob ocispec.Descriptor, _ int64, into func([]byte) error) error {
	return into(i.blobs[blob.Digest])
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (i image) inventories(t *testing.T) (all []*inventory.Inventory) {
	t.Helper()
	for _, l := range i.layers {
		v, links, err := inventory.Read(t.Context(), bytes.NewReader(i.blobs[l.Digest]), scan.ReadJob{}, nil)
		if links != nil {
			v, _, err = inventory.Read(t.Context(), bytes.NewReader(i.blobs[l.Digest]), scan.ReadJob{}, links)
		}
		if err != nil || v.Gap != nil {
			t.Fatal(v, err)
		}
		all = append(all, v)
	}
	return all
}

func (i image) scan(t *testing.T) map[string]string {
	t.Helper()
	found := map[string]string{}
	for _, f := range inventory.Merge(i.inventories(t)) {
		if f.Gap != nil {
			found[f.Path] = fmt.Sprint(f.Gap)
		} else if path.Base(f.Path) == packageFile {
			found[f.Path] += f.Packages[0].Version
		}
	}
	return found
}

func (i image) walk(t *testing.T, dir string) map[string]string {
	t.Helper()
	open := func(l ocispec.Descriptor) (io.ReadCloser, error) {
		return io.NopCloser(bytes.NewReader(i.blobs[l.Digest])), nil
	}
	found := map[string]string{}
	must(t, layer.Files(i.layers, open, dir, func(name string, r io.Reader) error {
		content, err := io.ReadAll(r)
		if err != nil {
			content = []byte(unreadable)
		}
		found[name] += versionIn(content) // so a repeated name is noticed
		return nil
	}))
	return found
}

func (i image) download(t *testing.T) map[string]string {
	t.Helper()
	selection, err := files.Image{From: i, Layers: i.layers}.Extract(t.Context(), []string{"/"})
	must(t, err)
	defer selection.Close()
	dir := t.TempDir()
	_, err = selection.Save(t.Context(), dir)
	must(t, err)
	found := map[string]string{}
	must(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		content, err := os.ReadFile(path.Join(dir, name))
		found[name] = versionIn(content)
		return err
	}))
	return found
}

// Version 1.2 has stored no mask.
func TestInventoriesMergeWithoutAMask(t *testing.T) {
	layers := newImage(t, "a/P=1 b/P=1 c/P=1 d/P=1 e/P=2 | .wh.a= b/.wh..wh..opq= c>e d/P=2").inventories(t)
	layers[1].Mask, layers[1].Removed = nil, []string{"a", "b", "c"}
	got := ""
	for _, f := range inventory.Merge(layers) {
		got += path.Dir(f.Path) + f.Packages[0].Version
	}
	if got != "e2d2" {
		t.Errorf("got %s, want e2d2", got)
	}
}
