package files

import (
	"cmp"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/opencontainers/image-spec/specs-go"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/fileset"
)

// These are the types that ORAS writes. Before version 1.1, it gave the empty configuration the type oldConfigType.
const (
	artifactType  = "application/vnd.unknown.artifact.v1"
	oldConfigType = "application/vnd.unknown.config.v1+json"
	layerType     = "application/octet-stream"
)

// manifestBytesMax is the size of the largest manifest that registries accept.
const manifestBytesMax = 4 << 20

// newArtifact returns a manifest without files.
func newArtifact() ocispec.Manifest {
	return ocispec.Manifest{
		Versioned: specs.Versioned{SchemaVersion: 2}, MediaType: ocispec.MediaTypeImageManifest,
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

// withFiles returns the manifest m with the files, and without its other layers if replace is true.
func withFiles(m ocispec.Manifest, files fileset.Set, replace bool) ([]byte, error) {
	old := map[string]ocispec.Descriptor{}
	var layers []ocispec.Descriptor
	for _, l := range m.Layers {
		name := fileset.Name(l)
		if _, again := files.Find(name); !again && !replace {
			layers = append(layers, l)
		} else if _, known := old[name]; !known {
			old[name] = l
		}
	}
	for _, f := range files {
		layers = append(layers, layerOf(f, old[f.Name]))
	}
	slices.SortStableFunc(layers, func(a, b ocispec.Descriptor) int {
		return strings.Compare(fileset.Title(a), fileset.Title(b))
	})
	if err := checkDirectories(layers); err != nil {
		return nil, err
	}
	m.Layers = layers
	payload, err := json.Marshal(m)
	if err == nil && len(payload) > manifestBytesMax {
		err = fmt.Errorf("%d files do not fit into one tag, which has room for about %d with such names; "+
			"upload them to several tags", len(layers), len(layers)*manifestBytesMax/len(payload))
	}
	return payload, err
}

// layerOf returns the layer of f. old is the layer that had its name so far, or the zero value. Programs such as apt
// recognize a change only by the time. So the time stays with equal bytes, and grows with other bytes.
func layerOf(f fileset.File, old ocispec.Descriptor) ocispec.Descriptor {
	if old.Digest == f.Digest {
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
func checkDirectories(layers []ocispec.Descriptor) error {
	names := map[string]bool{}
	for _, l := range layers {
		names[fileset.Name(l)] = true
	}
	for _, l := range layers {
		name := fileset.Name(l)
		for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
			if names[dir] {
				return fmt.Errorf("%s would be a file, and also the directory of %s; "+
					"rename one, or upload all files with --replace", dir, name)
			}
		}
	}
	return nil
}
