package releasetest

import (
	"archive/tar"
	"bytes"
	"cmp"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/oci/payload"
)

// The repositories of the vendor. They are only names: a test must not fetch from them.
const (
	Repository          = "quay.io/openshift-release-dev/ocp-release"
	ComponentRepository = "quay.io/openshift-release-dev/ocp-v4.0-art-dev"
)

// An Image is a manifest with its blobs.
type Image struct {
	ocispec.Descriptor
	Manifest []byte
	Blobs    [][]byte // the configuration, and then the layer
}

// A Spec describes a release. The same Spec gives the same digests.
type Spec struct {
	Version      string
	Previous     []string          // the versions that can update to this one
	Architecture string            // "" means amd64
	Components   string            // the repository by which the release names its components; "" means the vendor's
	Key          *Key              // the key that the release has in it; may be nil
	Files        map[string]string // more files, such as release-manifests/policy.yaml
}

// A Release is a release image with its three components.
type Release struct {
	Image
	Spec       Spec
	Components []Image
}

// New makes a release.
func New(t testing.TB, s Spec) Release {
	t.Helper()
	s.Architecture = cmp.Or(s.Architecture, "amd64")
	s.Components = cmp.Or(s.Components, ComponentRepository)
	r := Release{Spec: s}
	var tags []string
	for _, name := range []string{"cli", "installer", "pod"} {
		c := NewImage(t, s.Architecture, nil, map[string]string{"usr/share/" + name: s.Version + " " + s.Architecture})
		r.Components = append(r.Components, c)
		tags = append(tags, fmt.Sprintf(`{"name":%q,"from":{"kind":"DockerImage","name":"%s@%s"}}`,
			name, s.Components, c.Digest))
	}
	files := map[string]string{
		payload.References: fmt.Sprintf(`{"kind":"ImageStream","apiVersion":"image.openshift.io/v1",`+
			`"metadata":{"name":%q},"spec":{"tags":[%s]}}`, s.Version, strings.Join(tags, ",")),
		"release-manifests/release-metadata": fmt.Sprintf(`{"kind":"cincinnati-metadata-v0","version":%q,"previous":%s,`+
			`"metadata":{"url":"https://vendor.test/errata/%[1]s"}}`, s.Version, encode(t, append([]string{}, s.Previous...))),
	}
	if s.Key != nil {
		files["release-manifests/0000_90_cluster-update-keys_configmap.yaml"] = fmt.Sprintf(keysObject, s.Key.Public)
	}
	maps.Copy(files, s.Files)
	r.Image = NewImage(t, s.Architecture, map[string]string{payload.Label: s.Version}, files)
	return r
}

const keysObject = `apiVersion: v1
kind: ConfigMap
metadata:
  name: release-verification
  namespace: openshift-config-managed
  annotations: {release.openshift.io/verification-config-map: ""}
data:
  store-test: file:///nonexistent
  verifier-public-key-test: %q
`

// NewImage makes an image for Linux with one layer.
func NewImage(t testing.TB, architecture string, labels, files map[string]string) Image {
	t.Helper()
	layer := Archive(t, files)
	config := encode(t, ocispec.Image{
		OS: "linux", Architecture: architecture, Config: ocispec.ImageConfig{Labels: labels},
		RootFS: ocispec.RootFS{Type: "layers", DiffIDs: []digest.Digest{digest.FromBytes(tarOf(t, files))}},
	})
	image := ocitest.New(ocitest.Config(config), ocitest.NewBlob(ocispec.MediaTypeImageLayerGzip, layer))
	return Image{image.Descriptor, image.Payload, [][]byte{config, layer}}
}

// Of returns an artifact as an Image, so that it can be pushed.
func Of(a payload.Artifact) Image {
	return Image{ocitest.NewBlob(ocispec.MediaTypeImageManifest, a.Manifest).Descriptor, a.Manifest, a.Blobs}
}

// GraphData returns graph data as the vendor packs them. channels has the versions of each channel, and more has other
// files, such as blocked-edges/4.20.3.yaml.
func GraphData(t testing.TB, channels map[string][]string, more map[string]string) []byte {
	t.Helper()
	files := map[string]string{"version": "1.1.0\n", "raw/metadata.json": "{}\n"}
	for name, versions := range channels {
		files["channels/"+name+".yaml"] = fmt.Sprintf("name: %s\nversions: %s\n", name, encode(t, versions))
	}
	maps.Copy(files, more)
	return Archive(t, files)
}

// Archive returns a tar archive of the files, compressed with gzip. The files are of 21 August 2026.
func Archive(t testing.TB, files map[string]string) []byte {
	t.Helper()
	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	_, err := z.Write(tarOf(t, files))
	must(t, err)
	must(t, z.Close())
	return packed.Bytes()
}

func tarOf(t testing.TB, files map[string]string) []byte {
	t.Helper()
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	written := time.Date(2026, time.August, 21, 12, 0, 0, 0, time.UTC)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		must(t, w.WriteHeader(&tar.Header{Name: name, Size: int64(len(files[name])), Mode: 0o644, ModTime: written}))
		_, err := io.WriteString(w, files[name])
		must(t, err)
	}
	must(t, w.Close())
	return b.Bytes()
}

func encode(t testing.TB, v any) []byte {
	t.Helper()
	text, err := json.Marshal(v)
	must(t, err)
	return text
}
