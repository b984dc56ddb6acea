package archive_test

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/random"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/klauspost/compress/zstd"
	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/airgap/archive"
	"skerry.dev/skerry/appliance/airgap/bundle"
)

// must returns the value of a call, and fails the test on an error: must(f())(t).
func must[T any](v T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

func image(t *testing.T) v1.Image {
	t.Helper()
	return must(random.Image(5000, 2))(t)
}

// found opens a path, reads everything that a load would read, and returns the digests by image name.
func found(t *testing.T, path string) map[string]digest.Digest {
	t.Helper()
	a, err := archive.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()
	if len(a.Flaws()) > 0 {
		t.Errorf("%s: left out %v", path, a.Flaws())
	}
	names := map[string]digest.Digest{}
	wanted := map[digest.Digest]bool{}
	for _, r := range a.Repositories() {
		for _, m := range r.Manifests {
			var refs ocispec.Manifest
			if err := json.Unmarshal(must(a.Document(m.Digest))(t), &refs); err != nil {
				t.Fatal(err)
			}
			for _, b := range append(refs.Layers, refs.Config) {
				wanted[b.Digest] = b.Digest != ""
			}
			for _, tag := range m.Tags {
				names[r.Name+":"+tag] = m.Digest
			}
			if len(m.Tags) == 0 && !m.Child {
				names[r.Name+"@"+m.Digest.String()] = m.Digest
			}
		}
	}
	for _, b := range a.Blobs() { // in the same order as a load
		if !wanted[b.Digest] {
			continue
		}
		r, err := a.Open(b)
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(r)
		if err = errors.Join(err, r.Close()); err != nil || digest.FromBytes(text) != b.Digest || int64(len(text)) != b.Size {
			t.Errorf("%s: blob %s has %d bytes of %d, and is %s: %v",
				path, b.Digest, len(text), b.Size, digest.FromBytes(text), err)
		}
		delete(wanted, b.Digest)
	}
	for d, is := range wanted {
		if is {
			t.Errorf("%s: blob %s is not there", path, d)
		}
	}
	return names
}

// wants fails the test unless a path has exactly these images.
func wants(t *testing.T, path string, want map[string]v1.Hash) {
	t.Helper()
	got := found(t, path)
	for name, d := range want {
		if got[name] != digest.Digest(d.String()) {
			t.Errorf("%s: %s is %q, want %s", path, name, got[name], d)
		}
		delete(got, name)
	}
	if len(got) > 0 {
		t.Errorf("%s: there are also %v", path, got)
	}
}

// packed writes a directory as a plain and as a compressed tar archive.
func packed(t *testing.T, dir string) (plain, compressed string) {
	t.Helper()
	plain = filepath.Join(t.TempDir(), "my.haul.tar")
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	if err := errors.Join(w.AddFS(os.DirFS(dir)), w.Close(), os.WriteFile(plain, b.Bytes(), 0o600)); err != nil {
		t.Fatal(err)
	}
	z := must(zstd.NewWriter(nil))(t)
	compressed = plain + ".zst"
	if err := os.WriteFile(compressed, z.EncodeAll(b.Bytes(), nil), 0o600); err != nil {
		t.Fatal(err)
	}
	return plain, compressed
}

// A layout may name images by full names or by tags alone, and may have attachments in the style of cosign and hauler.
func TestLayouts(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "my-haul")
	l := must(layout.Write(dir, must(random.Index(100, 1, 0))(t)))(t)
	one, two, signature := image(t), image(t), image(t)
	index := mutate.AppendManifests(must(random.Index(1000, 1, 2))(t), mutate.IndexAddendum{Add: one})
	note := func(notes ...string) layout.Option {
		all := map[string]string{}
		for i := 0; i < len(notes); i += 2 {
			all[notes[i]] = notes[i+1]
		}
		return layout.WithAnnotations(all)
	}
	const ref = ocispec.AnnotationRefName
	err := errors.Join(
		l.AppendImage(one, note(ref, "v1")),
		l.AppendImage(two, note(ref, "library/two:2", "io.containerd.image.name", "index.docker.io/library/two:2",
			"kind", "dev.hauler/image")),
		l.AppendImage(signature, note(ref, "library/two:2", "io.containerd.image.name", "index.docker.io/library/two:2",
			"kind", "dev.hauler/sigs")),
		l.AppendIndex(index, note(ref, "quay.io/team/app:3")),
		l.AppendImage(one, note(ref, "team/three:3", "hauler.dev/original-ref", "quay.io/team/three:3")),
		l.AppendImage(one, note(ref, "hauler/four:4", "hauler.dev/original-ref", "https://charts.example|hauler/four:4")),
	)
	if err != nil {
		t.Fatal(err)
	}
	of := must(two.Digest())(t)
	want := map[string]v1.Hash{
		"my-haul:v1":              must(one.Digest())(t),
		"docker.io/library/two:2": of,
		"docker.io/library/two:sha256-" + of.Hex + ".sig": must(signature.Digest())(t),
		"quay.io/team/app:3":                              must(index.Digest())(t),
		"quay.io/team/three:3":                            must(one.Digest())(t),
		"hauler/four:4":                                   must(one.Digest())(t),
	}
	wants(t, dir, want)
	plain, compressed := packed(t, dir)
	want["my:v1"] = want["my-haul:v1"]
	delete(want, "my-haul:v1")
	wants(t, plain, want)
	wants(t, compressed, want)
	plain, _ = packed(t, filepath.Dir(dir)) // now each name begins with the directory
	wants(t, plain, want)
}

// The images of a docker-archive have no manifests. Each load must create the same manifests.
func TestDockerArchives(t *testing.T) {
	file := filepath.Join(t.TempDir(), "saved.tar")
	i := image(t)
	if err := tarball.WriteToFile(file, must(name.NewTag("quay.io/team/app:1"))(t), i); err != nil {
		t.Fatal(err)
	}
	first := found(t, file)
	if len(first) != 1 || first["quay.io/team/app:1"] == "" {
		t.Fatalf("found %v", first)
	}
	if again := found(t, file); again["quay.io/team/app:1"] != first["quay.io/team/app:1"] {
		t.Errorf("found %v, and then %v", first, again)
	}

	whole := must(os.ReadFile(file))(t)
	if err := os.WriteFile(file, must(zstd.NewWriter(nil))(t).EncodeAll(whole, nil), 0o600); err != nil {
		t.Fatal(err)
	}
	if packed := found(t, file); packed["quay.io/team/app:1"] != first["quay.io/team/app:1"] {
		t.Errorf("found %v, and when it was compressed %v", first, packed)
	}

	// The format of docker save up to version 24 has uncompressed layers, and links for duplicate layers.
	dir := t.TempDir()
	layer := []byte(strings.Repeat("layer", 1000))
	d := digest.FromBytes(layer)
	config := fmt.Sprintf(`{"architecture":"amd64","os":"linux","rootfs":{"type":"layers","diff_ids":[%q,%q]}}`, d, d)
	write(t, dir, "abc.json", config)
	write(t, dir, "a/layer.tar", string(layer))
	write(t, dir, "manifest.json",
		`[{"Config":"abc.json","RepoTags":["app:1","localhost/x/app:2"],"Layers":["a/layer.tar","b/layer.tar"]},`+
			`{"Config":"abc.json","Layers":["a/layer.tar","a/layer.tar"]}]`)
	err := os.Mkdir(filepath.Join(dir, "b"), 0o755)
	if err = errors.Join(err, os.Symlink("../a/layer.tar", filepath.Join(dir, "b/layer.tar"))); err != nil {
		t.Fatal(err)
	}
	got := found(t, dir)
	if len(got) != 3 || got["docker.io/library/app:1"] == "" || got["docker.io/library/app:1"] != got["x/app:2"] {
		t.Errorf("found %v", got)
	}
}

func write(t *testing.T, dir, name, text string) {
	t.Helper()
	name = filepath.Join(dir, filepath.FromSlash(name))
	if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, []byte(text), 0o600)); err != nil {
		t.Fatal(err)
	}
}

// blobs returns the manifest, the configuration and the layers of an image, by digest.
func blobs(t *testing.T, i v1.Image) map[digest.Digest]string {
	t.Helper()
	all := map[digest.Digest]string{}
	put := func(text []byte) { all[digest.FromBytes(text)] = string(text) }
	put(must(i.RawManifest())(t))
	put(must(i.RawConfigFile())(t))
	for _, l := range must(i.Layers())(t) {
		put(must(io.ReadAll(must(l.Compressed())(t)))(t))
	}
	return all
}

// The data of a registry can be read from a directory, and from an archive of oc-mirror that names images it lacks.
func TestDataOfARegistry(t *testing.T) {
	dir := t.TempDir()
	const data = "var/docker/registry/v2/"
	tagged, untagged := image(t), image(t)
	for _, i := range []v1.Image{tagged, untagged} {
		for d, text := range blobs(t, i) {
			write(t, dir, data+"blobs/sha256/"+d.Encoded()[:2]+"/"+d.Encoded()+"/data", text)
		}
		d := must(i.Digest())(t)
		write(t, dir, data+"repositories/team/app/_manifests/revisions/sha256/"+d.Hex+"/link", d.String())
	}
	d := must(tagged.Digest())(t)
	write(t, dir, data+"repositories/team/app/_manifests/tags/1/current/link", d.String())
	write(t, dir, data+"repositories/team/app/_manifests/tags/1/index/sha256/"+d.Hex+"/link", d.String())
	write(t, dir, data+"repositories/team/app/_layers/sha256/"+d.Hex+"/link", d.String())
	other := must(untagged.Digest())(t)
	want := map[string]v1.Hash{"team/app:1": d, "team/app@" + other.String(): other}
	wants(t, dir, want)
	plain, compressed := packed(t, dir)
	wants(t, plain, want)
	wants(t, compressed, want)
	write(t, dir, "isc_2002-01-01T00:00:00Z", "")
	plain, _ = packed(t, dir)
	parts := t.TempDir()
	if err := os.Rename(plain, filepath.Join(parts, "mirror_000001.tar")); err != nil {
		t.Fatal(err)
	}
	wants(t, parts, want)
}

// A later archive of oc-mirror has tags for the images of an earlier archive. Recalled returns the tags that were set
// since.
func TestTagsThatALaterArchiveHas(t *testing.T) {
	dir := t.TempDir()
	const data = "docker/registry/v2/"
	i := image(t)
	for d, text := range blobs(t, i) {
		write(t, dir, data+"blobs/sha256/"+d.Encoded()[:2]+"/"+d.Encoded()+"/data", text)
	}
	before := "sha256:" + strings.Repeat("0", 64)
	for tag, d := range map[string]string{"new": must(i.Digest())(t).String(), "again": before, "old": before} {
		write(t, dir, data+"repositories/team/app/_manifests/tags/"+tag+"/current/link", d)
	}
	made := time.Date(2026, 3, 2, 1, 0, 0, 0, time.UTC)
	for tag, at := range map[string]time.Time{"again": made.Add(-time.Hour), "old": made.Add(-48 * time.Hour)} {
		link := filepath.Join(dir, data, "repositories/team/app/_manifests/tags", tag, "current/link")
		if err := os.Chtimes(link, at, at); err != nil {
			t.Fatal(err)
		}
	}
	write(t, dir, "isc_"+made.Format(time.RFC3339), "")
	write(t, dir, "working-dir/.history/.history-"+made.Add(-24*time.Hour).Format(time.RFC3339), "")
	write(t, dir, "working-dir/.history/.history-"+made.Add(time.Minute).Format(time.RFC3339), "") // this archive
	wants(t, dir, map[string]v1.Hash{"team/app:new": must(i.Digest())(t)})
	a := must(archive.Open(dir))(t)
	defer a.Close()
	want := []bundle.Named{{Repository: "team/app", Tag: "again", Digest: digest.Digest(before)}}
	if got := a.Recalled(); !slices.Equal(got, want) || !a.Made().Equal(made) {
		t.Errorf("made %s, it recalls %v, want %s and %v", a.Made(), got, made, want)
	}
}

func TestArchivesOfTheFirstOCMirror(t *testing.T) {
	dir := t.TempDir()
	i := image(t)
	d := must(i.Digest())(t)
	for blob, text := range blobs(t, i) {
		if blob.String() != d.String() {
			write(t, dir, "blobs/"+blob.String(), text)
		}
	}
	text := string(must(i.RawManifest())(t))
	write(t, dir, "v2/team/app/manifests/"+d.String(), text)
	write(t, dir, "v2/team/app/manifests/latest", text)
	wants(t, dir, map[string]v1.Hash{"team/app:latest": d})
}

func TestWhatIsNoImage(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, "readme", "nothing")
	if _, err := archive.Open(dir); err == nil || !strings.Contains(err.Error(), "no docker-archive") {
		t.Errorf("opened: %v", err)
	}
	_, err := archive.Open(filepath.Join(dir, "readme"))
	if err == nil || !strings.Contains(err.Error(), "not an archive of images") {
		t.Errorf("opened a text: %v", err)
	}
	if _, err := archive.Open(filepath.Join(dir, "none")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("opened nothing: %v", err)
	}
	write(t, dir, "index.json", `{"manifests":[{"digest":"sha256:`+strings.Repeat("0", 64)+`"}]}`)
	if _, err := archive.Open(dir); err == nil || !strings.Contains(err.Error(), "is missing") {
		t.Errorf("opened a layout without its image: %v", err)
	}
}

// skopeo sync writes a directory for each image, named after the image.
func TestSyncedImages(t *testing.T) {
	dir := t.TempDir()
	i := image(t)
	for _, name := range []string{"quay.io/team/app:1", "."} {
		for d, text := range blobs(t, i) {
			if d.String() == must(i.Digest())(t).String() {
				write(t, filepath.Join(dir, name), "manifest.json", text)
				continue
			}
			write(t, filepath.Join(dir, name), d.Encoded(), text)
		}
		write(t, filepath.Join(dir, name), "version", "Directory Transport Version: 1.1\n")
		if name != "." {
			wants(t, dir, map[string]v1.Hash{name: must(i.Digest())(t)})
			plain, compressed := packed(t, dir)
			wants(t, plain, map[string]v1.Hash{name: must(i.Digest())(t)})
			wants(t, compressed, map[string]v1.Hash{name: must(i.Digest())(t)})
		}
	}
	plain, _ := packed(t, dir)
	wants(t, plain, map[string]v1.Hash{"my:latest": must(i.Digest())(t), "quay.io/team/app:1": must(i.Digest())(t)})
}
