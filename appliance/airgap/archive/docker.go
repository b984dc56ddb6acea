package archive

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/oci/layer"
	"skerry.dev/skerry/appliance/oci/manifest"
)

const (
	// dockerList is the list of images in a docker-archive.
	dockerList = "manifest.json"
	// dockerLayer is the name of each layer up to Docker 24.
	dockerLayer = "layer.tar"
)

// dockerImage is an entry of dockerList.
type dockerImage struct {
	Config   string
	RepoTags []string
	Layers   []string
}

// addDockerImages adds the images of a docker-archive to c, unless c has them already. These images have no manifests,
// so it creates them. A manifest depends only on the files in the archive, so each load gives the same digest.
func (t *tree) addDockerImages(c *contents) error {
	text, err := t.read(dockerList)
	if err != nil {
		return err
	}
	var images imageList[dockerImage]
	if err := decodeList[[]struct{}](dockerList, text, &images); err != nil {
		return err
	}
	images = slices.DeleteFunc(images, func(i dockerImage) bool { return i.Config == "" && len(i.RepoTags) == 0 })
	if len(images) == 0 {
		return notImageListError{fmt.Errorf("%s lists no image", dockerList)}
	}
	for _, i := range slices.DeleteFunc(images, c.has()) {
		names := i.names()
		m, err := t.buildManifest(c, i)
		if err != nil {
			if len(names) == 0 {
				names = []string{i.Config}
			}
			for _, name := range names {
				c.recordUnloadable(name, err)
			}
			continue
		}
		text, err := json.Marshal(m)
		if err != nil {
			return err
		}
		d := digest.FromBytes(text)
		c.made[d] = text
		for _, name := range names {
			c.addNamed(name, bundle.Named{Digest: d, MediaType: m.MediaType})
		}
		if len(names) == 0 {
			n := bundle.Named{Digest: d, MediaType: m.MediaType}
			c.unnamed = append(c.unnamed, unnamedImage{Named: n, id: m.Config.Digest})
		}
	}
	return nil
}

// has returns a function that reports whether c has an image now, by its configuration or by one of its names.
func (c *contents) has() func(dockerImage) bool {
	configs := c.configDigests()
	tags := map[bundle.Named]bool{}
	for _, n := range c.named {
		tags[bundle.Named{Repository: n.Repository, Tag: n.Tag}] = true
	}
	return func(i dockerImage) bool {
		encoded := strings.TrimSuffix(strings.TrimPrefix(path.Base(i.Config), "sha256:"), ".json")
		return configs[digest.NewDigestFromEncoded(digest.SHA256, encoded)] ||
			slices.ContainsFunc(i.names(), func(name string) bool {
				n, err := parseName(name)
				return err == nil && tags[bundle.Named{Repository: n.Repository, Tag: n.Tag}]
			})
	}
}

// names returns the names of an image. Some programs write <none>:<none> if there is none.
func (i dockerImage) names() (names []string) {
	for _, name := range i.RepoTags {
		if name != "" && !strings.Contains(name, "<none>") {
			names = append(names, name)
		}
	}
	return names
}

// addNamed adds a manifest under the name of an image. If the name is invalid, it is recorded as left out.
func (c *contents) addNamed(name string, m bundle.Named) {
	n, err := parseName(name)
	if err != nil {
		c.recordUnloadable(name, err)
		return
	}
	n.Digest, n.MediaType = m.Digest, m.MediaType
	c.named = append(c.named, n)
}

// buildManifest creates the manifest of an image, and adds the image's files to c.
func (t *tree) buildManifest(c *contents, i dockerImage) (m ocispec.Manifest, err error) {
	text, err := t.read(layer.Clean(i.Config))
	if err != nil {
		return m, fmt.Errorf("read the image's configuration: %w", err)
	}
	var config ocispec.Image
	if err := manifest.Decode(text, &config); err != nil {
		return m, fmt.Errorf("read %s: %w", i.Config, err)
	}
	if len(config.RootFS.DiffIDs) != len(i.Layers) {
		return m, fmt.Errorf("%s has %d layers, but %s has %d; save the image again",
			dockerList, len(i.Layers), i.Config, len(config.RootFS.DiffIDs))
	}
	m = ocispec.Manifest{
		SchemaVersion: 2, MediaType: ocispec.MediaTypeImageManifest,
		Config: c.addFile(ocispec.MediaTypeImageConfig, digest.FromBytes(text), t.files[layer.Clean(i.Config)]),
		Layers: []ocispec.Descriptor{},
	}
	for n, name := range i.Layers {
		f := t.files[layer.Clean(name)]
		if f == nil {
			return m, fmt.Errorf("layer %s: %w", name, fs.ErrNotExist)
		}
		kind, d, err := t.layer(f, config.RootFS.DiffIDs[n])
		if err == nil {
			err = d.Validate()
		}
		if err != nil {
			return m, fmt.Errorf("layer %s: %w", name, err)
		}
		m.Layers = append(m.Layers, c.addFile(kind, d, f))
	}
	return m, nil
}

// addFile adds a file to c, and returns its descriptor.
func (c *contents) addFile(mediaType string, d digest.Digest, f *file) ocispec.Descriptor {
	c.files[d] = f
	return ocispec.Descriptor{MediaType: mediaType, Digest: d, Size: f.size}
}

// layer returns the media type and the digest of a layer. plain is its digest without compression. Docker and podman
// write uncompressed layers, whose digest is plain. Crane and Bazel write compressed layers, which must be hashed.
func (t *tree) layer(f *file, plain digest.Digest) (string, digest.Digest, error) {
	packed, known := t.layers[f]
	if !known {
		var err error
		if packed, err = f.readCompressed(); err != nil {
			return "", "", err
		}
		t.layers[f] = packed
	}
	if packed.mediaType == "" {
		return ocispec.MediaTypeImageLayer, plain, nil
	}
	return packed.mediaType, packed.digest, nil
}

// A compressedLayer describes a compressed layer. It is zero for other files.
type compressedLayer struct {
	mediaType string
	digest    digest.Digest
}

// readCompressed reads a file if it is compressed, and describes it.
func (f *file) readCompressed() (compressedLayer, error) {
	if f.cached != nil {
		return f.cached.packed, nil
	}
	r, err := f.open()
	if err != nil {
		return compressedLayer{}, err
	}
	defer r.Close()
	return compressedLayerOf(f.name, bufio.NewReaderSize(r, 1<<20))
}

// compressedLayerOf describes a file. It hashes the file, unless its name is just a digest.
func compressedLayerOf(name string, r *bufio.Reader) (p compressedLayer, err error) {
	magic, _ := r.Peek(8) // a shorter file is not compressed
	if p.mediaType = layerType(magic); p.mediaType == "" {
		return p, nil
	}
	encoded := path.Base(strings.TrimSuffix(name, "/data")) // a registry has a directory for each blob
	if p.digest = digest.NewDigestFromEncoded(digest.SHA256, encoded); p.digest.Validate() != nil {
		p.digest, err = digest.FromReader(r)
	}
	return p, err
}

// layerType returns the media type of a compressed layer with these first bytes, or "" for another file.
func layerType(head []byte) string {
	switch layer.Compression(head) {
	case "gzip":
		return ocispec.MediaTypeImageLayerGzip
	case "zstd":
		return ocispec.MediaTypeImageLayerZstd
	}
	return ""
}
