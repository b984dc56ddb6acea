package imageset

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"

	"github.com/Masterminds/semver/v3"
	"go.yaml.in/yaml/v3"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/plain"
)

const (
	// documentBytesMax limits one document of a catalog. An operator bundle may embed several megabytes of manifests.
	documentBytesMax = 32 << 20
	// catalogBytesMax limits the memory for the names in a catalog.
	catalogBytesMax = 128 << 20
)

// The schemas of the documents that a filter understands.
const (
	schemaPackage      = "olm.package"
	schemaChannel      = "olm.channel"
	schemaBundle       = "olm.bundle"
	schemaDeprecations = "olm.deprecations"
)

var errDocument = plain.Limitf("a document is over the limit of %s", plain.Bytes(documentBytesMax))

// A catalog holds the packages of a file-based operator catalog, by name.
type catalog map[string]*operatorPackage

type operatorPackage struct {
	defaultChannel string
	channels       map[string][]entry
	bundles        map[string]operatorBundle
}

// An entry is an operator bundle in a channel, with the bundles that it replaces or skips.
type entry struct {
	Name     string   `json:"name"     yaml:"name"`
	Replaces string   `json:"replaces" yaml:"replaces"`
	Skips    []string `json:"skips"    yaml:"skips"`
}

type operatorBundle struct {
	version *semver.Version // nil if the catalog gives no valid version
	images  []string
}

// A document is one object of a catalog: an olm.package, an olm.channel or an olm.bundle.
type document struct {
	Schema         string  `json:"schema"         yaml:"schema"`
	Name           string  `json:"name"           yaml:"name"`
	Package        string  `json:"package"        yaml:"package"`
	DefaultChannel string  `json:"defaultChannel" yaml:"defaultChannel"`
	Entries        []entry `json:"entries"        yaml:"entries"`
	Image          string  `json:"image"          yaml:"image"`
	RelatedImages  []struct {
		Image string `json:"image" yaml:"image"`
	} `json:"relatedImages" yaml:"relatedImages"`
	Properties []struct {
		Type  string `json:"type"  yaml:"type"`
		Value any    `json:"value" yaml:"value"`
	} `json:"properties" yaml:"properties"`
}

// owner returns the name of the package to which the document belongs, or "".
func (d document) owner() string {
	if d.Schema == schemaPackage {
		return d.Name
	}
	return d.Package
}

// readCatalog reads the catalog from the directory /configs of an image. It puts the documents on a shelf, unless that
// is nil. unread is one of the files that it does not read, or "".
func readCatalog(
	ctx context.Context, files Files, image string, platforms []bundle.Platform, documents *shelf,
) (c catalog, unread string, err error) {
	c = catalog{}
	left := catalogBytesMax
	err = files(ctx, image, platforms, "configs", func(name string, r io.Reader) error {
		switch path.Ext(name) {
		case ".json", ".yaml", ".yml":
		case ".indexignore", ".md":
			return nil
		default:
			unread = name
			return nil
		}
		if err := c.read(r, &left, documents); err != nil {
			return fmt.Errorf("read %s: %w", name, err)
		}
		return nil
	})
	if err == nil && len(c) == 0 {
		err = errors.New("it has no catalog at /configs")
	}
	return c, unread, err
}

// read adds a stream of JSON or YAML documents to the catalog. It subtracts the size of their names from left.
func (c catalog) read(r io.Reader, left *int, documents *shelf) error {
	b := bufio.NewReader(r)
	first, _ := b.Peek(b.Size()) // the next read returns the same error
	split := splitYAML
	check := plain.CheckYAML
	decode := yaml.Unmarshal
	asJSON := yamlAsJSON
	if bytes.HasPrefix(bytes.TrimSpace(first), []byte("{")) {
		split = splitJSON
		check = plain.CheckJSON
		decode = json.Unmarshal
		asJSON = func(text []byte) ([]byte, error) { return text, nil }
	}
	return split(b, func(text []byte) error {
		var d document
		if err := check(text); err != nil {
			return err
		}
		if err := decode(text, &d); err != nil {
			return err
		}
		if *left -= d.size(); *left < 0 {
			return plain.Limitf("the names in the catalog are over the limit of %s", plain.Bytes(catalogBytesMax))
		}
		c.add(d)
		if !documents.wants(d) {
			return nil
		}
		text, err := asJSON(text)
		if err != nil {
			return err
		}
		return documents.put(d, text)
	})
}

// splitJSON calls each with the documents of a stream of JSON.
func splitJSON(r *bufio.Reader, each func(text []byte) error) error {
	limited := &io.LimitedReader{R: r}
	for next := json.NewDecoder(limited); ; {
		limited.N = documentBytesMax
		var text json.RawMessage
		err := next.Decode(&text)
		switch {
		case err != nil && limited.N == 0:
			return errDocument
		case errors.Is(err, io.EOF):
			return nil
		case err == nil:
			err = each(text)
		}
		if err != nil {
			return err
		}
	}
}

// splitYAML calls each with the documents of a stream of YAML. The text is valid only during the call.
func splitYAML(r *bufio.Reader, each func(text []byte) error) error {
	var text []byte
	for begins := true; ; {
		piece, err := r.ReadSlice('\n')
		if begins && bytes.HasPrefix(piece, []byte("---")) {
			if err := each(text); err != nil {
				return err
			}
			text = text[:0]
		}
		text, begins = append(text, piece...), err == nil
		switch {
		case len(text) > documentBytesMax:
			return errDocument
		case errors.Is(err, io.EOF):
			return each(text)
		case err != nil && !errors.Is(err, bufio.ErrBufferFull):
			return err
		}
	}
}

// size estimates the memory that a catalog needs for the document, in bytes.
func (d document) size() int {
	const overhead = 64
	n := overhead + len(d.Name) + len(d.Package) + len(d.DefaultChannel) + len(d.Image)
	for _, e := range d.Entries {
		n += overhead + len(e.Name) + len(e.Replaces)
		for _, skipped := range e.Skips {
			n += overhead + len(skipped)
		}
	}
	for _, i := range d.RelatedImages {
		n += overhead + len(i.Image)
	}
	return n
}

func (c catalog) add(d document) {
	name := d.owner()
	p := c[name]
	if p == nil {
		p = &operatorPackage{channels: map[string][]entry{}, bundles: map[string]operatorBundle{}}
	}
	switch d.Schema {
	case schemaPackage:
		p.defaultChannel = d.DefaultChannel
	case schemaChannel:
		p.channels[d.Name] = append(p.channels[d.Name], d.Entries...)
	case schemaBundle:
		b := operatorBundle{images: []string{d.Image}}
		for _, i := range d.RelatedImages {
			if i.Image != "" {
				b.images = append(b.images, i.Image)
			}
		}
		for _, property := range d.Properties {
			if value, is := property.Value.(map[string]any); is && property.Type == "olm.package" {
				b.version, _ = semver.NewVersion(fmt.Sprint(value["version"])) // no range has a bundle without one
			}
		}
		p.bundles[d.Name] = b
	default: // deprecations, and unknown schemas
		return
	}
	c[name] = p
}
