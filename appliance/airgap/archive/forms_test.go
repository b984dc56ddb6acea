package archive_test

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/opencontainers/go-digest"
	"github.com/ulikunitz/xz"

	"skerry.dev/skerry/appliance/airgap/archive"
	"skerry.dev/skerry/appliance/oci/layer"
)

// saved returns a docker-archive with one image.
func saved(t *testing.T, ref string) []byte {
	t.Helper()
	var b bytes.Buffer
	if err := tarball.Write(must(name.NewTag(ref))(t), image(t), &b); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func TestCompressedArchives(t *testing.T) {
	whole := saved(t, "quay.io/team/app:1")
	var x bytes.Buffer
	w := must(xz.NewWriter(&x))(t)
	if _, err := w.Write(whole); err != nil || w.Close() != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "saved")
	for _, text := range [][]byte{whole, x.Bytes()} {
		if err := os.WriteFile(file, text, 0o600); err != nil {
			t.Fatal(err)
		}
		if got := found(t, file); got["quay.io/team/app:1"] == "" {
			t.Errorf("found %v", got)
		}
	}
	// The standard library does not compress with bzip2.
	const nothing = "QlpoOTFBWSZTWUwgcMgAAAIBgADhhAAgADDACGNEsAuF3JFOFCQTCBwyAA=="
	packed := must(base64.StdEncoding.DecodeString(nothing))(t)
	r := must(layer.Decompress(bytes.NewReader(packed)))(t)
	if text, err := io.ReadAll(r); string(text) != "nothing" || err != nil {
		t.Errorf("bzip2: %q, %v", text, err)
	}
}

// cutUp splits an archive into one file for each name.
func cutUp(t *testing.T, dir string, whole []byte, names ...string) {
	t.Helper()
	n := len(whole)/len(names) + 1
	for i, name := range names {
		write(t, dir, name, string(whole[i*n:min((i+1)*n, len(whole))]))
	}
}

// One piece is enough to find the others, and a missing one is named.
func TestPieces(t *testing.T) {
	whole := saved(t, "quay.io/team/app:1")
	for _, names := range [][]string{
		{"a.tar.000", "a.tar.001", "a.tar.002"}, // split -d -a 3
		{"a.tar.001", "a.tar.002", "a.tar.003"}, // hauler
		{"a.tar.part1", "a.tar.part2", "a.tar.part3"},
		{"a.part01", "a.part02", "a.part03"},
		{"a.tar.aa", "a.tar.ab", "a.tar.ac"},
		{"a-aa", "a-ab", "a-ac"},
		{"xaa", "xab", "xac"},
		{"haul_0.tar", "haul_1.tar", "haul_2.tar"}, // hauler before version 2.1
	} {
		dir := t.TempDir()
		cutUp(t, dir, whole, names...)
		write(t, dir, "a.tar.sig", "signature")
		write(t, dir, "a.tar.md5", "sum")
		for _, one := range names {
			if got := found(t, filepath.Join(dir, one)); len(got) != 1 || got["quay.io/team/app:1"] == "" {
				t.Errorf("%s: found %v", one, got)
			}
		}
		var paths []string
		for _, one := range names {
			paths = append(paths, filepath.Join(dir, one))
		}
		if a, err := archive.Open(paths...); err != nil || len(a.Repositories()) != 1 {
			t.Errorf("%v: %v", names, err)
		}
		if got := found(t, dir); len(got) != 1 {
			t.Errorf("the directory with %v has %v", names, got)
		}
		if names[0][0] != 'a' || names[0][1] == '-' {
			continue // such names do not prove that a piece is missing
		}
		for _, i := range []int{1, 2} {
			if err := os.Remove(paths[i]); err != nil {
				t.Fatal(err)
			}
			if _, err := archive.Open(paths[0]); err == nil || !strings.Contains(err.Error(), names[i]+" is missing") {
				t.Errorf("without %s: %v", names[i], err)
			}
			write(t, dir, names[1], string(whole[len(whole)/3+1:2*(len(whole)/3+1)]))
		}
	}
}

// A version or a number in a file name does not make the file a piece of an archive.
func TestArchivesWithNumbers(t *testing.T) {
	dir := t.TempDir()
	for i, name := range []string{"app_0.tar", "app_1.tar", "v0", "v1", "app-1.2.tar", "app-1.3.tar"} {
		write(t, dir, name, string(saved(t, fmt.Sprint("quay.io/team/app:", i))))
	}
	if got := found(t, dir); len(got) != 6 {
		t.Errorf("found %v", got)
	}
	if got := found(t, filepath.Join(dir, "v1")); len(got) != 1 {
		t.Errorf("found %v", got)
	}
}

// A directory stands for all archives in it. Unreadable archives are reported, but text files next to them are not.
func TestAFolderOfArchives(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, "one.tar", string(saved(t, "quay.io/team/one:1")))
	write(t, dir, "more/two.tar", string(saved(t, "quay.io/team/two:1")))
	write(t, dir, "SHA256SUMS", "0000  one.tar\n")
	write(t, dir, "pointer.tar", "version https://git-lfs.github.com/spec/v1\n")
	write(t, dir, "other.zip", "PK\x03\x04")
	whole := saved(t, "quay.io/team/cut:1")
	write(t, dir, "cut.tar", string(whole[:len(whole)/2]))
	a := must(archive.Open(dir))(t)
	defer a.Close()
	if got := len(a.Repositories()); got != 2 {
		t.Errorf("found %d repositories, want 2", got)
	}
	want := map[string]string{"pointer.tar": "Git LFS", "other.zip": "zip archive", "cut.tar": "is truncated"}
	for _, r := range a.Flaws() {
		name := filepath.Base(r.Name)
		if want[name] == "" || !strings.Contains(r.Why, want[name]) {
			t.Errorf("%s: %s", r.Name, r.Why)
		}
		delete(want, name)
	}
	if len(want) > 0 {
		t.Errorf("nobody is told of %v", want)
	}
}

func TestWhatIsNoArchiveIsCalledByItsName(t *testing.T) {
	whole := saved(t, "quay.io/team/app:1")
	var z bytes.Buffer
	w := gzip.NewWriter(&z)
	if _, err := w.Write(whole); err != nil || w.Close() != nil {
		t.Fatal(err)
	}
	long := strings.Repeat("\x01\x02\x03\x04", 1000)
	for text, want := range map[string]string{
		"PK\x03\x04" + long:                            "zip archive: unpack it",
		"\xed\xab\xee\xdb\x03\x00" + long:              "RPM package",
		"\n<!DOCTYPE HTML>\n<html>":                    "HTML page",
		"<html><body>404</body></html>":                "HTML page",
		"version https://git-lfs.github.com/spec/v1\n": "git lfs pull",
		"nginx:1.25\nredis:7\n":                        `a text that starts with "nginx:1.25"`,
		`{"errors":[{"code":"UNAUTHORIZED"}]}`:         "a text that starts with",
		"":                                             "empty",
		"Salted__" + long:                              "encrypted with openssl",
		"age-encryption.org/v1\n" + long:               "encrypted with age",
		"-----BEGIN PGP MESSAGE-----\n":                "encrypted with PGP",
		long:                                           "corrupt at its beginning, or encrypted",
		string(whole[:len(whole)/2]):                   "is truncated",
		string(z.Bytes()[:z.Len()/2]):                  "is truncated",
	} {
		file := filepath.Join(t.TempDir(), "file.tar")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := archive.Open(file); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.20q: %v, want %q", text, err, want)
		}
	}
}

// Each damaged image in the data of a registry is reported, and the other images are found.
func TestADamagedRegistry(t *testing.T) {
	dir := t.TempDir()
	const data = "docker/registry/v2/"
	link := func(name, tag, text string) {
		write(t, dir, data+"repositories/team/"+name+"/_manifests/tags/"+tag+"/current/link", text)
	}
	i := image(t)
	for d, text := range blobs(t, i) {
		write(t, dir, data+"blobs/sha256/"+d.Encoded()[:2]+"/"+d.Encoded()+"/data", text)
	}
	zero, one := "sha256:"+strings.Repeat("0", 64), "sha256:"+strings.Repeat("1", 64)
	link("good", "1", must(i.Digest())(t).String())
	link("gone", "1", zero)
	write(t, dir, data+"repositories/team/gone/_manifests/revisions/sha256/"+zero[7:]+"/link", zero)
	link("unlinked", "1", "")
	link("hollow", "1", one)
	write(t, dir, data+"blobs/sha256/11/"+one[7:]+"/data", "")
	index := fmt.Sprintf(`{"schemaVersion":2,"manifests":[{"mediaType":%q,"digest":%q,"size":1,`+
		`"platform":{"os":"linux","architecture":"arm64"}},`+
		`{"mediaType":%[1]q,"digest":%[3]q,"size":1}]}`,
		"application/vnd.oci.image.manifest.v1+json", zero, must(i.Digest())(t))
	d := digest.FromString(index)
	write(t, dir, data+"blobs/sha256/"+d.Encoded()[:2]+"/"+d.Encoded()+"/data", index)
	link("half", "1", d.String())
	write(t, dir, data+"repositories/team/good/_layers/sha256/"+zero[7:]+"/link", "")

	a := must(archive.Open(dir))(t)
	defer a.Close()
	if got := len(a.Repositories()); got != 2 {
		t.Errorf("found %d repositories, want good and half", got)
	}
	want := map[string]string{
		"team/gone:1": "manifest " + zero + " is missing", "team/unlinked:1": "link is empty",
		"team/hollow:1": "data is empty",
	}
	for _, r := range a.Flaws() {
		if want[r.Name] == "" || !strings.Contains(r.Why, want[r.Name]) {
			t.Errorf("%s: %s", r.Name, r.Why)
		}
		delete(want, r.Name)
	}
	if len(want) > 0 {
		t.Errorf("nobody is told of %v", want)
	}
}

// One damaged image does not keep the other images of an archive from being loaded.
func TestOneBadImageInADockerArchive(t *testing.T) {
	dir := t.TempDir()
	d := digest.FromString("layer")
	write(t, dir, "good.json", fmt.Sprintf(`{"rootfs":{"diff_ids":[%q]}}`, d))
	write(t, dir, "bad.json", `{"rootfs":`)
	write(t, dir, "l/layer.tar", "layer")
	write(t, dir, "manifest.json", `[{"Config":"gone.json","RepoTags":["gone:1"],"Layers":["l/layer.tar"]},`+
		`{"Config":"bad.json","RepoTags":["bad:1"],"Layers":["l/layer.tar"]},`+
		`{"Config":"good.json","RepoTags":["lost:1"],"Layers":["m/layer.tar"]},`+
		`{"Config":"good.json","RepoTags":["good:1","::"],"Layers":["l/layer.tar"]}]`)
	a := must(archive.Open(dir))(t)
	if err := a.Close(); err != nil || len(a.Repositories()) != 1 || len(a.Flaws()) != 4 {
		t.Errorf("found %v, and left out %v, %v", a.Repositories(), a.Flaws(), errors.Join(err))
	}
}
