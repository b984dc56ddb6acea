package registry_test

import (
	"testing"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/fileset"
)

func TestAHiddenDirectoryBlocksNoTag(t *testing.T) {
	p := &policy{user: "ann", may: []string{"a:pull", "a:push", "b:pull", "b:push"}}
	w := newWorld(t, p.into)
	named := func(m *ocispec.Manifest) { m.Layers[0].Annotations = map[string]string{ocispec.AnnotationTitle: "x"} }
	directory := ocispec.Index{
		MediaType:     ocispec.MediaTypeImageIndex,
		SchemaVersion: 2,
	}
	for _, name := range []string{"x", "y"} {
		part := w.image("a", name, named)
		w.do("PUT", "/v2/a/manifests/"+digest.FromBytes(part).String(), part).want(201)
		directory.Manifests = append(directory.Manifests, ocispec.Descriptor{
			MediaType: ocispec.MediaTypeImageManifest, Digest: digest.FromBytes(part), Size: int64(len(part)),
			Annotations: map[string]string{fileset.FirstName: name},
		})
	}
	w.do("PUT", "/v2/a/manifests/1", asJSON(t, directory)).want(201)
	part := w.image("b", "x", named)
	w.do("PUT", "/v2/b/manifests/1", part).want(403)
	p.may = p.may[2:]
	w.do("PUT", "/v2/b/manifests/1", part).want(201)
}
