package bundlecmd

import (
	"regexp"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/oci/olm"
	"skerry.dev/skerry/appliance/oci/payload"
)

// A sourceInMemory has only manifests and other documents.
type sourceInMemory struct {
	bundle.Source
	repositories []bundle.Repository
	documents    map[digest.Digest][]byte
}

func (s *sourceInMemory) Repositories() []bundle.Repository { return s.repositories }

func (s *sourceInMemory) Document(d digest.Digest) ([]byte, error) { return s.documents[d], nil }

func TestMirrorSetsLeadToAnotherRegistry(t *testing.T) {
	image := ocispec.Descriptor{MediaType: ocispec.MediaTypeImageManifest, Digest: digest.FromString("image")}
	from := &sourceInMemory{documents: map[digest.Digest][]byte{digest.FromString("gpg"): []byte("gpg")}}
	add := func(name string, attachment []byte) {
		from.documents[digest.FromBytes(attachment)] = attachment
		from.repositories = append(from.repositories, bundle.Repository{Name: name, Manifests: []bundle.Manifest{
			{Digest: image.Digest, Tags: []string{"v1"}}, {Digest: digest.FromBytes(attachment)},
		}})
	}
	objects := func() string {
		s := collectMirrorSets(bundle.Loader{Prefix: "site", MaxDepth: 2}, from)
		s.Host = "far.test"
		text, _ := s.Objects()
		return string(text)
	}
	add("r.test-5000/team/release", payload.Signature(image, []byte("gpg")).Manifest)
	first := regexp.MustCompile(`name: skerry-\w+\n`).FindString(objects())
	add("r.test/index", olm.Record{Catalog: true, Registries: []string{"vendor.test"}}.Manifest(image))
	add("team/operator", nil)
	got := objects()
	for text, want := range map[string]int{
		"source: r.test:5000/team/release":         2,
		"- far.test/site/r.test-5000-team-release": 2,
		"source: r.test/index":                     1,
		"source: vendor.test/team/operator":        1,
		"image: far.test/site/r.test-index:v1":     1,
		image.Digest.Encoded() + "-1: Z3Bn":        1,
		first:                                      0,
	} {
		if strings.Count(got, text) != want {
			t.Errorf("want %q %d times in\n%s", text, want, got)
		}
	}
}
