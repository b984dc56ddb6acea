package files

import (
	"cmp"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/fileset"
)

// These are the types that ORAS writes. Before version 1.1, it gave the empty configuration the type oldConfigType.
const (
	artifactType  = "application/vnd.unknown.artifact.v1"
	oldConfigType = "application/vnd.unknown.config.v1+json"
	layerType     = "application/octet-stream"
)

// newArtifact returns a manifest without files.
func newArtifact() ocispec.Manifest {
	return ocispec.Manifest{
		SchemaVersion: 2, MediaType: ocispec.MediaTypeImageManifest,
		ArtifactType: artifactType, Config: ocispec.DescriptorEmptyJSON,
	}
}

// readArtifact parses the manifest of a tag. If the manifest is no artifact of files, it returns what the manifest is.
func readArtifact(payload []byte) (m ocispec.Manifest, other string) {
	var index struct{ Manifests json.RawMessage }
	if json.Unmarshal(payload, &m) != nil || json.Unmarshal(payload, &index) != nil {
		return m, "a manifest of an unknown kind"
	}
	untitled := func(l ocispec.Descriptor) bool { return l.Annotations[ocispec.AnnotationTitle] == "" }
	switch config := m.Config.MediaType; {
	case index.Manifests != nil:
		return m, "an index"
	case strings.Contains(config, "helm"):
		return m, "a Helm chart"
	case config == ocispec.MediaTypeImageConfig, strings.Contains(config, "docker"):
		return m, "a container image"
	case config != ocispec.MediaTypeEmptyJSON && config != oldConfigType,
		m.Config.Digest != ocispec.DescriptorEmptyJSON.Digest,
		cmp.Or(m.MediaType, ocispec.MediaTypeImageManifest) != ocispec.MediaTypeImageManifest,
		slices.ContainsFunc(m.Layers, untitled):
		return m, "an artifact that has more than named files"
	}
	return m, ""
}

// A fileLayer is a descriptor, with what is needed to sort it into a part.
type fileLayer struct {
	ocispec.Descriptor
	name  string // "" if the title is no valid name
	bytes int    // in a manifest
}

func newLayer(d ocispec.Descriptor) fileLayer {
	return fileLayer{d, fileset.Name(d), len(encode(d)) + len(",")}
}

func layersOf(m ocispec.Manifest) []fileLayer {
	all := make([]fileLayer, len(m.Layers))
	for i, d := range m.Layers {
		all[i] = newLayer(d)
	}
	return all
}

// encode returns the JSON of a descriptor, a manifest or an index.
func encode(v any) []byte {
	text, _ := json.Marshal(v) // cannot fail for these types
	return text
}

// encodeWith returns the JSON of m with these layers.
func encodeWith(m ocispec.Manifest, layers []fileLayer) []byte {
	m.Layers = make([]ocispec.Descriptor, len(layers))
	for i, l := range layers {
		m.Layers[i] = l.Descriptor
	}
	return encode(m)
}

// withFiles returns the layers of the files, and the other layers of before unless replace is true. They are sorted.
func withFiles(before []fileLayer, files fileset.Set, replace bool) (layers []fileLayer) {
	old := map[string]ocispec.Descriptor{}
	for _, l := range before {
		if _, again := files.Find(l.name); !again && !replace {
			layers = append(layers, l)
		} else if _, known := old[l.name]; !known {
			old[l.name] = l.Descriptor
		}
	}
	for _, f := range files {
		layers = append(layers, newLayer(layerOf(f, old[f.Name])))
	}
	slices.SortStableFunc(layers, func(a, b fileLayer) int { return strings.Compare(a.name, b.name) })
	return layers
}

// layerOf returns the layer of f. old is the layer that had its name so far, or the zero value. Programs such as apt
// recognize a change only by the time. So the time stays with equal bytes, and grows with other bytes.
func layerOf(f fileset.File, old ocispec.Descriptor) ocispec.Descriptor {
	if old.Digest == f.Digest && !fileset.Packed(old) {
		return old
	}
	created := f.Created.Truncate(time.Second)
	if before, err := time.Parse(time.RFC3339, old.Annotations[ocispec.AnnotationCreated]); err == nil &&
		!created.After(before) {
		created = before.Add(time.Second)
	}
	return ocispec.Descriptor{MediaType: layerType, Digest: f.Digest, Size: f.Size, Annotations: map[string]string{
		ocispec.AnnotationTitle: f.Name, ocispec.AnnotationCreated: created.UTC().Format(time.RFC3339),
	}}
}

// checkDirectories returns an error if a name is a file and also a directory, because no disk can hold both.
func checkDirectories(layers []fileLayer) error {
	packed := map[string]bool{}
	for _, l := range layers {
		packed[l.name] = fileset.Packed(l.Descriptor)
	}
	for _, l := range layers {
		for dir := path.Dir(l.name); dir != "."; dir = path.Dir(dir) {
			switch archive, taken := packed[dir]; {
			case archive:
				return fmt.Errorf("%s cannot be added, because the directory %s is an archive of ORAS; "+
					"download the tag, and upload all files with --replace", l.name, dir)
			case taken:
				return fmt.Errorf("%s would be a file, and also the directory of %s; "+
					"rename one, or upload all files with --replace", dir, l.name)
			}
		}
	}
	return nil
}
