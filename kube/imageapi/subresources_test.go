package imageapi_test

import (
	"encoding/json"
	"testing"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
	imagev1 "github.com/openshift/api/image/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"skerry.dev/skerry/kube/apiserver"
	"skerry.dev/skerry/meta"
)

func TestLayersOfAStream(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	old := w.push("team/app", "one", "v1").String()
	one := w.push("team/app", "two", "v1")
	payload, err := json.Marshal(ocispec.Index{
		MediaType: ocispec.MediaTypeImageIndex,
		Manifests: []ocispec.Descriptor{{MediaType: ocispec.MediaTypeImageManifest, Digest: one, Size: 1}},
	})
	w.must(err)
	index := digest.FromBytes(payload)
	w.must(w.PutManifest(t.Context(), meta.PutManifest{
		Repo: "team/app", Digest: index, MediaType: ocispec.MediaTypeImageIndex, Payload: payload, Tags: []meta.Tag{"all"},
		Manifests: []digest.Digest{one}, Actor: "alice",
	}))

	l := get[imagev1.ImageStreamLayers](w, "imagestreams/layers", "team", "app")
	if len(l.Images) != 3 || l.Name != "app" {
		t.Fatalf("the stream %s has the images %v, want 3", l.Name, l.Images)
	}
	layer := digest.FromString("one").String()
	if i := l.Images[old]; len(i.Layers) != 1 || i.Layers[0] != layer || i.Config == nil || i.ImageMissing {
		t.Errorf("an old image of a tag has the blobs %+v, want %s", i, layer)
	}
	if b := l.Blobs[layer]; b.LayerSize == nil || *b.LayerSize != 1000 || b.MediaType != ocispec.MediaTypeImageLayer {
		t.Errorf("layer %s is %+v", layer, b)
	}
	if i := l.Images[index.String()]; len(i.Manifests) != 1 || i.Manifests[0] != one.String() || i.Config != nil {
		t.Errorf("the index has %+v, want the image %s", i, one)
	}
	if _, known := l.Blobs[index.String()]; !known {
		t.Error("a manifest is no blob")
	}
}

func TestNobodyGetsSecrets(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.push("team/app", "one", "v1")
	if l := get[imagev1.SecretList](w, "imagestreams/secrets", "team", "app"); len(l.Items) > 0 {
		t.Errorf("there are %d secrets", len(l.Items))
	}
	for _, name := range []string{"imagestreams/secrets", "imagestreams/layers", "imagestreams/status"} {
		ctx := apiserver.WithUser(t.Context(), user("other/"))
		_, err := w.by[name].Get(ctx, apiserver.Key{Namespace: "team", Name: "app"})
		if reason(err) != metav1.StatusReasonForbidden {
			t.Errorf("%s for another user: %v, want Forbidden", name, err)
		}
	}
}

func TestClientsCannotWriteTheStatus(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.push("team/app", "one", "v1")
	again := func(s *imagev1.ImageStream) *imagev1.ImageStream { // as a client that has read it
		b, err := json.Marshal(s)
		w.must(err)
		s = new(imagev1.ImageStream)
		w.must(json.Unmarshal(b, s))
		return s
	}
	if _, _, err := put(w, "imagestreams/status", "team", "app", again); err != nil {
		t.Errorf("the same status: %v", err)
	}
	_, _, err := put(w, "imagestreams/status", "team", "app", func(s *imagev1.ImageStream) *imagev1.ImageStream {
		s.Status.Tags = nil
		return s
	})
	if reason(err) != metav1.StatusReasonForbidden {
		t.Errorf("a status without tags: %v, want Forbidden", err)
	}
	if s := get[imagev1.ImageStream](w, "imagestreams", "team", "app"); len(s.Status.Tags) != 1 {
		t.Errorf("the stream has the tags %v", s.Status.Tags)
	}
}

func TestMappingsSetTags(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.push("team/app", "one", "v1")
	w.push("team/db", "two", "v1")
	d, secret := w.push("team/other", "three", "v1"), w.push("secret/app", "four", "v1")
	create := func(stream, image, tag string, o apiserver.WriteOptions) error {
		m := &imagev1.ImageStreamMapping{
			Name: stream, Tag: tag,
			Image: imagev1.Image{ObjectMeta: metav1.ObjectMeta{Name: image}},
		}
		var obj runtime.Object
		obj, err := w.by["imagestreammappings"].Create(apiserver.WithUser(t.Context(), user("team/")), "team", m, o)
		if s, is := obj.(*metav1.Status); err == nil && (!is || s.Status != metav1.StatusSuccess) {
			t.Errorf("the answer is %v", obj)
		}
		return err
	}
	w.must(create("app", d.String(), "", apiserver.WriteOptions{}))
	w.must(create("app", d.String(), "dry", apiserver.WriteOptions{DryRun: true}))
	s := get[imagev1.ImageStream](w, "imagestreams", "team", "app")
	if len(s.Status.Tags) != 2 || s.Status.Tags[0].Tag != "latest" || s.Status.Tags[0].Items[0].Image != d.String() {
		t.Errorf("the stream has the tags %+v, want latest with %s", s.Status.Tags, d)
	}
	for name, c := range map[string]struct {
		stream, image, tag string
		want               metav1.StatusReason
	}{
		"no stream":                         {"none", d.String(), "v1", metav1.StatusReasonNotFound},
		"an image of another team":          {"app", secret.String(), "v1", metav1.StatusReasonInvalid},
		"an image that is not here":         {"app", digest.FromString("x").String(), "v1", metav1.StatusReasonInvalid},
		"an image without a digest":         {"app", "v1", "v1", metav1.StatusReasonInvalid},
		"a tag that registries do not know": {"app", d.String(), "a b", metav1.StatusReasonInvalid},
	} {
		if err := create(c.stream, c.image, c.tag, apiserver.WriteOptions{}); reason(err) != c.want {
			t.Errorf("%s: %v, want %s", name, err, c.want)
		}
	}
}
