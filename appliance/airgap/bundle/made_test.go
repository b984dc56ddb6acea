package bundle_test

import (
	"context"
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/airgap/bundle"
)

func TestMadeImagesSurviveAnInterruption(t *testing.T) {
	s, dir := newSite(t), t.TempDir()
	base := s.push("app", "1", 1, nil, 1000)
	c := s.creator()
	_, text, err := c.From.Manifest(t.Context(), "app:1")
	s.must(err)
	var m ocispec.Manifest
	s.must(json.Unmarshal(text, &m))
	if config, err := c.From.Blob(t.Context(), "app:1", m.Config); err != nil || !json.Valid(config) {
		t.Fatalf("the configuration: %q, %v", config, err)
	}
	made := func(name, layer string, subject *ocispec.Descriptor) bundle.Made {
		more := m
		more.Subject, more.Layers = subject, []ocispec.Descriptor{
			m.Layers[0], {MediaType: ocispec.MediaTypeImageLayer, Digest: digest.FromString(layer), Size: int64(len(layer))},
		}
		text, err := json.Marshal(more)
		s.must(err)
		return bundle.Made{Image: name, Manifests: [][]byte{text}, Blobs: [][]byte{[]byte(layer)}, Remark: layer}
	}
	absent := ocispec.Descriptor{MediaType: base.MediaType, Digest: digest.FromString("absent"), Size: 1}
	c.Named = func(context.Context) (bundle.ImageList, error) {
		return bundle.ImageList{Images: []string{"app:1"}, Made: []bundle.Made{
			made("app:2", "on top", nil), made("", "attached", &base.Descriptor), made("", "orphan", &absent),
		}}, nil
	}

	ctx, cancel := context.WithCancel(t.Context())
	s.answer(func(_ http.ResponseWriter, r *http.Request) bool {
		if strings.Contains(r.URL.Path, "/blobs/") {
			cancel()
			<-r.Context().Done()
		}
		return ctx.Err() != nil
	})
	q := bundle.Request{File: "file", PartSize: 1 << 20}
	if _, err := c.Create(ctx, dir, q); err == nil {
		t.Fatal("the first attempt was not interrupted")
	}
	s.answer(nil)
	s.must(os.Truncate(filepath.Join(dir, "part-0001.tar"), 0)) // as a power cut may leave it
	c.Named = nil
	x, err := c.Create(t.Context(), dir, q)
	s.must(err)

	b, err := bundle.Open(dir, nil)
	s.must(err)
	for layer, want := range map[string]bool{"on top": true, "attached": true, "orphan": false} {
		if _, err := b.Document(digest.FromString(layer)); (err == nil) != want {
			t.Errorf("layer %q: %v, want it in the bundle: %t", layer, err, want)
		}
	}
	if all := x.Repositories[0].Manifests; len(all) != 3 || all[2].Tags[0] != "2" || all[2].Remark != "on top" {
		t.Errorf("manifests: %+v", all)
	}
	if left, _ := filepath.Glob(filepath.Join(dir, "unfinished*")); len(left) > 0 {
		t.Errorf("left behind: %q", left)
	}
}

func TestTheObjectBesideABundleIsOneOfItsFiles(t *testing.T) {
	dir := t.TempDir()
	index := filepath.Join(dir, bundle.IndexName)
	if err := os.WriteFile(index, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if got, is := bundle.DirOf(index, filepath.Join(dir, "update-graph.yaml")); !is || got != dir {
		t.Errorf("the files of disk/* belong to %q, %t", got, is)
	}
}
