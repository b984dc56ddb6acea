package payload

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"path"
	"strings"

	"skerry.dev/skerry/appliance/lazy"
	"skerry.dev/skerry/appliance/oci/layer"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/plain"
)

const (
	// MetadataFile is the file in a release image that has its version, and the versions that can update to it.
	MetadataFile = "release-manifests/release-metadata"

	metadataMax = 256 << 10 // bytes of MetadataFile
	manifestMax = 8 << 20   // bytes of another file that is searched for policies
	policiesMax = 1 << 20   // bytes of all files with policies
)

// policyKind matches a file that may have a ClusterImagePolicy. In YAML, the definition of that kind does not match.
var policyKind = lazy.Regexp(`(?m)(^kind|"kind") *: *["']?ClusterImagePolicy\b`)

// A Release has the facts from the last layer of a release image.
type Release struct {
	Version    string
	Previous   []string          // the versions from which a cluster can update to the release
	Metadata   map[string]string // such as the URL of the errata
	Components []string          // as [Components] returns them
	Policies   [][]byte          // the files that may have a ClusterImagePolicy

	policyBytes int
}

// ParseMetadata returns the Version, Previous and Metadata in the file [MetadataFile].
func ParseMetadata(text []byte) (Release, error) {
	var doc struct {
		Version  string         `json:"version"`
		Previous []string       `json:"previous"`
		Metadata map[string]any `json:"metadata"`
	}
	if err := manifest.Decode(text, &doc); err != nil {
		return Release{}, fmt.Errorf("read %s: %w", MetadataFile, err)
	}
	if doc.Version == "" {
		return Release{}, errors.New(MetadataFile + " names no version")
	}
	r := Release{Version: doc.Version, Previous: doc.Previous, Metadata: map[string]string{}}
	for key, value := range doc.Metadata {
		if text, is := value.(string); is {
			r.Metadata[key] = text
		}
	}
	return r, nil
}

// Read reads the last layer of a release image, in the forms that [InLayer] accepts. It returns [ErrNoRelease] for the
// layer of another image.
func Read(layer []byte) (Release, error) {
	var r Release
	var metadata []byte
	err := eachFile(layer, func(name string, size int64, content io.Reader) (err error) {
		switch {
		case name == References:
			r.Components, err = Components(content)
		case name == MetadataFile:
			metadata, err = plain.ReadAll(content, MetadataFile, metadataMax)
		case size <= manifestMax:
			err = r.AddPolicy(name, content)
		}
		return err
	})
	switch {
	case err != nil:
		return Release{}, err
	case r.Components == nil:
		return Release{}, ErrNoRelease
	case metadata == nil:
		return Release{}, errors.New("it has no /" + MetadataFile)
	}
	facts, err := ParseMetadata(metadata)
	facts.Components = r.Components
	facts.Policies = r.Policies
	return facts, err
}

// AddPolicy adds a file of a release image to r.Policies if the file may have a ClusterImagePolicy.
func (r *Release) AddPolicy(name string, content io.Reader) error {
	if path.Dir(name) != path.Dir(References) {
		return nil
	}
	text, err := io.ReadAll(io.LimitReader(content, manifestMax))
	if err != nil || !bytes.Contains(text, []byte("ClusterImagePolicy")) || !policyKind().Match(text) {
		return err
	}
	r.Policies = append(r.Policies, text)
	r.policyBytes += len(text)
	if r.policyBytes > policiesMax {
		return plain.Limitf("its image policies are over the limit of %s", plain.Bytes(policiesMax))
	}
	return nil
}

// eachFile calls f for each regular file of a layer, until f returns an error.
func eachFile(blob []byte, f func(name string, size int64, content io.Reader) error) error {
	archive, err := layer.Decompress(bytes.NewReader(blob))
	if err != nil {
		return fmt.Errorf("read the layer: %w", err)
	}
	defer archive.Close()
	unpacked := &io.LimitedReader{R: archive, N: unpackedMax}
	for e, err := range layer.Entries(unpacked, layer.Options{}) {
		switch {
		case unpacked.N == 0: // reported below
		case err != nil:
			return fmt.Errorf("read the layer: %w", err)
		case e.Kind == layer.File:
			if err := f(e.Name, e.Header.Size, e.Content); err != nil {
				return err
			}
		}
	}
	if unpacked.N == 0 {
		return plain.Limitf("the unpacked layer is over the limit of %s", plain.Bytes(unpackedMax))
	}
	return nil
}

// Places returns the repositories in which tools put the components of a release, the most usual first. source is the
// repository by which the release names them, and home is the repository of the release image. A name may be repeated.
func Places(source, home string) []string {
	_, withoutHost, _ := strings.Cut(source, "/")
	return []string{
		strings.Replace(source, ":", "-", 1), // a bundle
		path.Join(path.Dir(home), "release"), // oc-mirror
		home,                                 // oc adm release mirror
		path.Join(path.Dir(home), path.Base(source)), // a copy that keeps the names
		withoutHost,
	}
}
