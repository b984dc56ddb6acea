package archive_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/compression"
	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/airgap/archive"
)

// inLayout returns the names and contents of an image's blobs in a layout in dir.
func inLayout(t *testing.T, dir string, i v1.Image) (files []string) {
	t.Helper()
	for d, text := range blobs(t, i) {
		files = append(files, dir+"blobs/sha256/"+d.Encoded(), text)
	}
	return files
}

// laidOut returns the files of a layout in dir, whose only image has its name in an annotation.
func laidOut(t *testing.T, dir string, i v1.Image, annotation, name string) []string {
	t.Helper()
	index := fmt.Sprintf(`{"manifests":[{"digest":%q,"annotations":{%q:%q}}]}`, must(i.Digest())(t), annotation, name)
	return append(inLayout(t, dir, i), dir+"index.json", index)
}

// dockerEntry returns the entry of manifest.json for an image in a layout, as Docker 25 writes it.
func dockerEntry(t *testing.T, i v1.Image, tags ...string) string {
	t.Helper()
	m := must(i.Manifest())(t)
	entry := tarball.Descriptor{Config: "blobs/sha256/" + m.Config.Digest.Hex, RepoTags: tags}
	for _, l := range m.Layers {
		entry.Layers = append(entry.Layers, "blobs/sha256/"+l.Digest.Hex)
	}
	return string(must(json.Marshal(entry))(t))
}

// inRegistry returns the files of a registry in dir, which has one image.
func inRegistry(t *testing.T, dir, repository string, i v1.Image) (files []string) {
	t.Helper()
	dir += "docker/registry/v2/"
	for d, text := range blobs(t, i) {
		files = append(files, dir+"blobs/sha256/"+d.Encoded()[:2]+"/"+d.Encoded()+"/data", text)
	}
	return append(files, dir+"repositories/"+repository+"/_manifests/tags/1/current/link", must(i.Digest())(t).String())
}

// wrappings returns the same files as a directory, as an archive, compressed, and in archives in archives.
func wrappings(t *testing.T, files ...string) (paths []string) {
	t.Helper()
	dir := t.TempDir()
	for i := 0; i < len(files); i += 2 {
		write(t, dir, "all/"+files[i], files[i+1])
	}
	plain := tarOf(t, files...)
	for name, text := range map[string][]byte{
		"all.tar": plain, "all.tgz": gzipped(t, plain),
		"a/all.tar": tarOf(t, "readme", "text", "all.tar", string(plain)),
		"b/all.tar": tarOf(t, "readme", "text", "all.tgz", string(gzipped(t, plain))),
		"c/all.tgz": gzipped(t, tarOf(t, "readme", "text", "all.tgz", string(gzipped(t, plain)))),
	} {
		write(t, dir, name, string(text))
		paths = append(paths, filepath.Join(dir, name))
	}
	return append(paths, filepath.Join(dir, "all"))
}

func TestAnArchiveIsSearchedLikeADirectory(t *testing.T) {
	const ref, apple = ocispec.AnnotationRefName, "\x00\x05\x16\x07\x00\x02\x00\x00Mac OS X"
	one, two := image(t), image(t)
	a, b := string(saved(t, "r.example/a:1")), string(saved(t, "r.example/b:1"))
	zipped := string(gzipped(t, []byte(a)))
	registry := inRegistry(t, "", "r.example/a", one)
	for name, c := range map[string]struct {
		files []string
		want  string
	}{
		"Kubespray": {
			[]string{"c/b.tar", b, "c/a.tar.gz", zipped, "c/images.txt", "a.tar a:1\n", "c/k", "\x7fELF\x00"}, "a b",
		},
		"Zarf": {append(laidOut(t, "images/", one, ocispec.AnnotationBaseImageName, "r.example/a:1"), "zarf.yaml", "kind: x",
			"components/x.tar", string(tarOf(t, "x/data", "\x00\x01", "x/index.json", "{", "x/a.1.gz",
				string(gzipped(t, []byte("text")))))), "a"},
		"files of systems": {[]string{
			"._i", apple, "i/._a.tar", apple, "i/a.tar", a, ".DS_Store", apple, "__MACOSX/i/a.tar", apple,
			"System Volume Information/WPSettings.dat", apple, "$RECYCLE.BIN/S-1/$R1.tar", b, "i/Thumbs.db", apple,
		}, "a"},
		"pieces": {
			[]string{"a.tgz.01", zipped[99:], "b.tar.aa", b[:700], "a.tgz.00", zipped[:99], "b.tar.ab", b[700:]}, "a b",
		},
		"oc-mirror": {append(laidOut(t, "m/working-dir/catalog/", two, ref, "copy"),
			"m/mirror_000001.tar", string(tarOf(t, registry[:2]...)),
			"m/mirror_000002.tar", string(tarOf(t, append([]string{"isc_2002-01-01T00:00:00Z", ""}, registry[2:]...)...)),
			"m/b.tar", b), "a b"},
		"two registries": {
			append(inRegistry(t, "x/", "r.example/a", one), inRegistry(t, "y/", "r.example/b", two)...), "a b",
		},
		"a layout beside an archive": {
			append(laidOut(t, "", one, ref, "r.example/a:1"), "b.tar", b, "c.zip", "PK\x03\x04"), "a b",
		},
		"an unfinished upload":    {append(laidOut(t, "", one, ref, "r.example/a:1"), "ingest/1/data", zipped[:999]), "a"},
		"lists of other programs": {[]string{"index.json", "[1]", "manifest.json", `{"name":"x"}`, "a.tar", a}, "a"},
		"a list of names beside blobs": {
			append(inLayout(t, "", two), "manifest.json", `["a.tar"]`, "a.tar", a), "a",
		},
		"an empty index": {append(inLayout(t, "", one), "index.json", `{"manifests":null}`,
			"manifest.json", "["+dockerEntry(t, one, "r.example/a:1")+"]"), "a"},
		"an empty list of docker": {append(laidOut(t, "", one, ref, "r.example/a:1"), "manifest.json", "null"), "a"},
		"an empty list of hauler": {append(laidOut(t, "", one, ref, "r.example/a:1"), "hauler-index.json", "{}"), "a"},
		"an index with one of two images": {slices.Concat(laidOut(t, "", one, ref, "r.example/a:1"), inLayout(t, "", two),
			[]string{"manifest.json", "[" + dockerEntry(t, one) + "," + dockerEntry(t, two, "r.example/b:1") + "]"}), "a b"},
	} {
		t.Run(name, func(t *testing.T) {
			for _, path := range wrappings(t, c.files...) {
				names := strings.Join(slices.Sorted(maps.Keys(found(t, path))), " ")
				if got := strings.NewReplacer("r.example/", "", ":1", "").Replace(names); got != c.want {
					t.Errorf("%s has %q, want %q", path, got, c.want)
				}
			}
		})
	}
}

func TestEachWrappingGivesTheReason(t *testing.T) {
	a := string(saved(t, "r.example/a:1"))
	for want, files := range map[string][]string{
		"is truncated":              {"a.tar", a, "cut.tar", a[:len(a)/2]},
		"a.tar.01 is missing":       {"a.tar.00", a[:999], "a.tar.02", a[1999:]},
		"this is a bundle":          {"disk/bundle.json", "{}", "disk/part-0001.tar", a},
		"read index.json":           append(inLayout(t, "", image(t)), "index.json", `{"manifests":[`, "a.tar", a),
		"read index.json: json":     append(inLayout(t, "", image(t)), "index.json", `{"manifests":{}}`, "a.tar", a),
		"index.json lists no image": {"index.json", `{"manifests":[]}`},
	} {
		for _, path := range wrappings(t, files...) {
			if got := complaints(path); !strings.Contains(got, want) {
				t.Errorf("%s: %s, want %q", path, got, want)
			}
		}
	}
}

// An old copy of a registry's data often lies beside the data.
func TestAnArchiveBesideImagesDoesNotMoveTheirTags(t *testing.T) {
	now := image(t)
	old := string(tarOf(t, inRegistry(t, "", "team/app", image(t))...))
	for _, path := range wrappings(t, append(inRegistry(t, "", "team/app", now), "old.tar", old)...) {
		wants(t, path, map[string]v1.Hash{"team/app:1": must(now.Digest())(t)})
	}
}

func TestArchivesInArchivesAreLimited(t *testing.T) {
	deep := saved(t, "r.example/a:1")
	for range 4 {
		deep = gzipped(t, tarOf(t, "in.tgz", string(deep)))
	}
	var many []string
	for i := range 10_002 {
		many = append(many, fmt.Sprint(i, ".tar"), string(make([]byte, 1024)))
	}
	// Each compressed member of a gzip file continues the one before it.
	huge := tarOf(t, "zeros", string(make([]byte, 1<<20)))
	zeros := bytes.Repeat(gzipped(t, huge[:512+1<<20]), 400)
	for want, text := range map[string][]byte{
		"limit of 4 levels": deep,
		"limit of 10000":    tarOf(t, many...),
		"1000 times":        gzipped(t, tarOf(t, "zeros.tgz", string(zeros))),
	} {
		dir := t.TempDir()
		write(t, dir, "all.tar", string(text))
		if got := complaints(filepath.Join(dir, "all.tar")); strings.Count(got, want) != 1 {
			t.Errorf("%.300s, want %q once", got, want)
		}
	}
}

// The blobs of an archive in a compressed archive can be read in any order.
func TestNestedBlobsAreReadInAnyOrder(t *testing.T) {
	inner := tarOf(t, "x", string(make([]byte, 100)), "a.tar", string(saved(t, "r.example/a:1")))
	files := append(laidOut(t, "l/", image(t), ocispec.AnnotationRefName, "b"), "in.tar", string(inner))
	for _, path := range wrappings(t, files...) {
		a := must(archive.Open(path))(t)
		all := a.Blobs()
		for i := range 2 * len(all) {
			b := all[i*5%len(all)]
			r := must(a.Open(b))(t)
			if got := must(digest.FromReader(r))(t); got != b.Digest || r.Close() != nil {
				t.Errorf("%s: blob %s is %s", path, b.Digest, got)
			}
		}
		if err := a.Close(); err != nil {
			t.Error(err)
		}
	}
}

// crane pull writes its archives with this function of go-containerregistry.
func TestLayersWithZstd(t *testing.T) {
	layer := must(tarball.LayerFromOpener(func() (io.ReadCloser, error) {
		return io.NopCloser(bytes.NewReader(tarOf(t, "file", "text"))), nil
	}, tarball.WithCompression(compression.ZStd), tarball.WithMediaType(ocispec.MediaTypeImageLayerZstd)))(t)
	var b bytes.Buffer
	i := must(mutate.AppendLayers(empty.Image, layer))(t)
	if err := tarball.Write(must(name.NewTag("r.example/a:1"))(t), i, &b); err != nil {
		t.Fatal(err)
	}
	for _, path := range wrappings(t, "a.tar", b.String()) {
		d := found(t, path)["r.example/a:1"]
		a := must(archive.Open(path))(t)
		if text := must(a.Document(d))(t); !bytes.Contains(text, []byte("tar+zstd")) || a.Close() != nil {
			t.Errorf("%s: the manifest is %s", path, text)
		}
	}
}
