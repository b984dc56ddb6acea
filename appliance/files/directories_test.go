package files_test

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/fileset"
	"skerry.dev/skerry/appliance/oci/manifest"
)

func TestAnUploadThatLosesARaceMergesAgain(t *testing.T) {
	for _, r := range []*registry{newRegistry(), newRegistry().tag("first")} {
		r.tagging = func() { r.tag("other") }
		report, err := r.upload(t, false, directory(t, "x=1"))
		if err != nil || report.Notes != nil || report.Digest != digest.FromBytes(r.manifest) {
			t.Fatalf("%+v, %v", report, err)
		}
		to := t.TempDir()
		_, err = r.download(t, "", to)
		must(t, err)
		wantFiles(t, to, "other=other", "x=1")
	}
}

func TestALargeDirectoryIsSplit(t *testing.T) {
	titles := []string{"a", "z/last"}
	for i := range 450 {
		titles = append(titles, fmt.Sprint("a-", i, strings.Repeat("<", 400))) // 6 bytes each in JSON
	}
	r := newRegistry().tag(titles...)
	for _, file := range []string{"z/1=1", "z/2=2"} {
		r.written = 0
		_, err := r.upload(t, false, directory(t, file))
		must(t, err)
	}
	parts := fileset.PartsOf(manifest.Stored(r.manifest))
	if len(parts) < 2 || r.written > 200<<10 {
		t.Fatalf("%d parts, and %d bytes of manifests for one file", len(parts), r.written)
	}
	to := t.TempDir()
	_, err := r.download(t, "z", to)
	must(t, err)
	wantFiles(t, to, "1=1", "2=2", "last=z/last")
	_, err = r.upload(t, false, directory(t, "a/x=1"))
	wantError(t, err, "a would be a file")

	delete(r.blobs, parts[0].Digest)
	_, err = r.download(t, "", to)
	wantError(t, err, "incomplete")
	_, err = r.upload(t, false, directory(t, "a=1"))
	wantError(t, err, "incomplete")
	_, err = r.upload(t, true, directory(t, "a=1"))
	if err != nil || len(manifest.Stored(r.manifest).Layers) != 1 {
		t.Errorf("after --replace: %v, %.300s", err, r.manifest)
	}
}

func TestAnUploadPushesPartsThatWereDeletedMeanwhile(t *testing.T) {
	var names []string
	for i := range 240 {
		names = append(names, fmt.Sprint(strings.Repeat(strings.Repeat("<", 240)+"/", 3), i, "=1"))
	}
	r, dir := newRegistry(), directory(t, names...)
	_, err := r.upload(t, false, dir)
	must(t, err)
	first := fileset.PartsOf(manifest.Stored(r.manifest))[0].Digest
	delete(r.blobs, digest.FromString("1"))
	r.pushing = func() {
		r.manifest = nil
		delete(r.blobs, first)
	}
	if _, err = r.upload(t, false, dir); err != nil || r.blobs[first] == nil {
		t.Errorf("the part has %d bytes: %v", len(r.blobs[first]), err)
	}
}

func TestDownloadKeepsTheModeAndReportsNewNames(t *testing.T) {
	for _, mode := range []os.FileMode{0o400, 0o775} {
		to := directory(t, "ü=old")
		must(t, os.Chmod(to+"/ü", mode))
		report, err := newRegistry().tag("u\u0308").download(t, "", to)
		must(t, err)
		wantFiles(t, to, "ü=u\u0308")
		info, err := os.Stat(to + "/ü")
		if must(t, err); info.Mode() != mode || len(report.Notes) != 1 {
			t.Errorf("mode %v, want %v; notes %q", info.Mode(), mode, report.Notes)
		}
	}
}

func TestDownloadUnpacksDirectoriesOfORAS(t *testing.T) {
	r := newRegistry()
	pack := func(title string, content digest.Digest, entries ...string) {
		l := r.layer(t, entries...)
		l.Annotations = map[string]string{
			ocispec.AnnotationTitle: title, "io.deis.oras.content.unpack": "true",
			"io.deis.oras.content.digest": content.String(),
		}
		r.manifest, _ = json.Marshal(ocispec.Manifest{Config: ocispec.DescriptorEmptyJSON, Layers: []ocispec.Descriptor{l}})
	}
	for _, title := range []string{".", "./d/", "d"} {
		pack(title, "", "d/.wh.x=1", "d/e/x=2", "d/link>e/x")
		for name, want := range map[string][]string{
			"": {"d/.wh.x=1", "d/e/x=2", "d/link=2"}, "d": {".wh.x=1", "e/x=2", "link=2"}, "d/e/x": {"x=2"},
		} {
			to := t.TempDir()
			_, err := r.download(t, name, to)
			must(t, err)
			wantFiles(t, to, want...)
			if info, err := os.Stat(to + "/x"); err == nil && info.Mode() != 0o700 {
				t.Errorf("a private program has the mode %v", info.Mode())
			}
		}
	}
	_, err := r.download(t, "d/absent", t.TempDir())
	wantError(t, err, "has no file d/absent")
	_, err = r.upload(t, false, directory(t, "d/new=1"))
	wantError(t, err, "archive of ORAS")
	pack("d", digest.FromString("other"), "d/x=1")
	_, err = r.download(t, "", t.TempDir())
	wantError(t, err, "does not match")
	for _, entry := range []string{"d/../../x=1", "/d/x=1", "other/x=1"} {
		pack("d", "", entry)
		_, err = r.download(t, "", t.TempDir())
		wantError(t, err, "outside of its directory")
	}
	pack("d", "", "d/up>..", "d/up/x=1")
	_, err = r.download(t, "", t.TempDir())
	wantError(t, err, "outside of its directory")
}

// splitTag returns a registry whose tag has several parts. Its last file is z/1.
func splitTag(t *testing.T) *registry {
	t.Helper()
	titles := []string{"a"}
	for i := range 450 {
		titles = append(titles, fmt.Sprint("b/", i, "/", strings.Repeat("<", 200), "/", strings.Repeat("<", 200)))
	}
	r := newRegistry().tag(titles...)
	_, err := r.upload(t, false, directory(t, "z/1=1"))
	must(t, err)
	return r
}

func TestAPartAloneIsNoDirectory(t *testing.T) {
	r := splitTag(t)
	r.manifest = r.blobs[fileset.PartsOf(manifest.Stored(r.manifest))[0].Digest]
	for _, name := range []string{"", "b", "z/1"} {
		_, err := r.download(t, name, t.TempDir())
		wantError(t, err, "only one part")
	}
	_, err := r.download(t, "a", t.TempDir())
	must(t, err)
	_, err = r.upload(t, false, directory(t, "x=1"))
	wantError(t, err, "only one part")
	_, err = r.upload(t, true, directory(t, "x=1"))
	must(t, err)
	_, err = r.download(t, "", t.TempDir())
	must(t, err)
}

func TestOldPartsGetTheirMarksWithTheNextChange(t *testing.T) {
	r := splitTag(t)
	index := string(r.manifest)
	for _, p := range fileset.PartsOf(manifest.Stored(r.manifest)) {
		old := r.add(strings.Replace(string(r.blobs[p.Digest]), fileset.PartMark, "other", 1))
		index = strings.Replace(index, p.Digest.String(), old.Digest.String(), 1)
	}
	index = strings.ReplaceAll(index, fileset.PartMark, "other")
	r.manifest = []byte(index)
	_, err := r.download(t, "z", t.TempDir())
	must(t, err)
	if _, err := r.upload(t, false, directory(t, "z/1=1")); err != nil || string(r.manifest) != index {
		t.Errorf("the same file has changed the tag (%v)", err)
	}
	_, err = r.upload(t, false, directory(t, "z/2=2"))
	must(t, err)
	layers := 0
	for _, p := range fileset.PartsOf(manifest.Stored(r.manifest)) {
		layers += len(manifest.Stored(r.blobs[p.Digest]).Layers)
		if !fileset.IsPart(manifest.Skim(r.blobs[p.Digest])) {
			t.Errorf("part %s has no mark", p.Digest)
		}
	}
	if layers != 453 {
		t.Errorf("the parts have %d files", layers)
	}
}
