package olm

import (
	"bytes"
	"encoding/json"
	"errors"
	"slices"

	"go.yaml.in/yaml/v3"

	"skerry.dev/skerry/appliance/plain"
)

// The schemas of documents.
const (
	SchemaPackage      = "olm.package"
	SchemaChannel      = "olm.channel"
	SchemaBundle       = "olm.bundle"
	SchemaDeprecations = "olm.deprecations"
)

// The types of the properties that say what an operator bundle provides and requires.
const (
	ProvidesPackage = "olm.package"
	ProvidesAPI     = "olm.gvk"
	RequiresPackage = "olm.package.required"
	RequiresAPI     = "olm.gvk.required"
	requiresOther   = "olm.constraint"
)

// A Document has the names in one object of a catalog.
type Document struct {
	Schema         string  `json:"schema"         yaml:"schema"`
	Name           string  `json:"name"           yaml:"name"`
	Package        string  `json:"package"        yaml:"package"`
	DefaultChannel string  `json:"defaultChannel" yaml:"defaultChannel"`
	Entries        []Entry `json:"entries"        yaml:"entries"`
	Image          string  `json:"image"          yaml:"image"`
	RelatedImages  []struct {
		Name  string `json:"name"  yaml:"name"`
		Image string `json:"image" yaml:"image"`
	} `json:"relatedImages" yaml:"relatedImages"`
	Properties []Property `json:"properties" yaml:"properties"`
}

// An Entry is an operator bundle in a channel, with the bundles that it replaces or skips.
type Entry struct {
	Name     string   `json:"name"     yaml:"name"`
	Replaces string   `json:"replaces" yaml:"replaces"`
	Skips    []string `json:"skips"    yaml:"skips"`
	// SkipRange has further versions that can update to this one.
	SkipRange string `json:"skipRange" yaml:"skipRange"`
	// Reference is the only field of an entry of [SchemaDeprecations].
	Reference *struct{ Schema, Name string } `json:"reference,omitempty" yaml:"reference,omitempty"`
}

// A Property is a fact about an operator bundle.
type Property struct {
	Type  string `json:"type"  yaml:"type"`
	Value Value  `json:"value" yaml:"value"`
}

func (p Property) isDependency() bool {
	return p.Type == RequiresPackage || p.Type == RequiresAPI || p.Type == requiresOther
}

// A Value names a package or an API. Other properties have values of any form, which are ignored.
type Value struct {
	PackageName  string `json:"packageName"  yaml:"packageName"`
	VersionRange string `json:"versionRange" yaml:"versionRange"`
	Group        string `json:"group"        yaml:"group"`
	Version      string `json:"version"      yaml:"version"`
	Kind         string `json:"kind"         yaml:"kind"`
}

// valueFields is a Value without its methods.
type valueFields Value

// UnmarshalJSON implements [json.Unmarshaler].
func (v *Value) UnmarshalJSON(text []byte) error {
	const bytesMax = 2 << 10 // a larger value is an embedded manifest
	if len(text) <= bytesMax {
		_ = json.Unmarshal(text, (*valueFields)(v)) // fails only for a value of another form
	}
	return nil
}

// UnmarshalYAML implements [yaml.Unmarshaler].
func (v *Value) UnmarshalYAML(node *yaml.Node) error {
	_ = node.Decode((*valueFields)(v)) // fails only for a value of another form
	return nil
}

// Parse returns the names in the document.
func (t Text) Parse() (Document, error) {
	if !t.isYAML {
		return parse(t.content, plain.CheckJSON, json.Unmarshal)
	}
	if d, err := parse(withoutManifests(t.content), plain.CheckYAML, yaml.Unmarshal); err == nil {
		return d, nil
	}
	return parse(t.content, plain.CheckYAML, yaml.Unmarshal) // an alias may refer to the omitted lines
}

func parse(text []byte, check func([]byte) error, decode func([]byte, any) error) (d Document, err error) {
	if err := check(text); err != nil {
		return d, err
	}
	err = decode(text, &d)
	otherForm := errors.As(err, new(*json.UnmarshalTypeError)) || errors.As(err, new(*yaml.TypeError))
	if otherForm && d.Schema != "" && !d.Defines() {
		err = nil // another schema may use the same field names for other things
	}
	d.Properties = slices.DeleteFunc(d.Properties, func(p Property) bool {
		return p.Type != ProvidesPackage && p.Type != ProvidesAPI && !p.isDependency()
	})
	return d, err
}

// withoutManifests omits the values of the properties that embed manifests. They are most of a catalog, and parsing
// YAML is slow. It recognizes only the layout that opm writes.
func withoutManifests(text []byte) (short []byte) {
	item := -1 // the indentation of the property whose value is being omitted
	for line := range bytes.Lines(text) {
		indent := len(line) - len(bytes.TrimLeft(line, " "))
		words := bytes.TrimSpace(line)
		if item >= 0 && (indent > item || len(words) == 0 || words[0] == '#') {
			continue
		}
		switch string(words) {
		case "- type: olm.bundle.object", "- type: olm.csv.metadata":
			item = indent
		default:
			item = -1
		}
		short = append(short, line...)
	}
	return short
}

// Defines reports whether the document defines a package, a channel or an operator bundle.
func (d Document) Defines() bool {
	return d.Schema == SchemaPackage || d.Schema == SchemaChannel || d.Schema == SchemaBundle
}

// Owner returns the name of the package to which the document belongs, or "".
func (d Document) Owner() string {
	if d.Schema == SchemaPackage {
		return d.Name
	}
	return d.Package
}

// Images returns the image of an operator bundle and its related images, as the catalog spells them.
func (d Document) Images() []string {
	images := []string{d.Image}
	for _, related := range d.RelatedImages {
		if related.Image != d.Image {
			images = append(images, related.Image)
		}
	}
	return slices.DeleteFunc(images, func(image string) bool { return image == "" })
}

// size estimates the memory for the document, in bytes.
func (d Document) size() int {
	const overhead = 64
	n := overhead + len(d.Schema) + len(d.Name) + len(d.Package) + len(d.DefaultChannel) + len(d.Image)
	for _, e := range d.Entries {
		n += overhead + len(e.Name) + len(e.Replaces) + len(e.SkipRange)
		if e.Reference != nil {
			n += len(e.Reference.Schema) + len(e.Reference.Name)
		}
		for _, skipped := range e.Skips {
			n += overhead + len(skipped)
		}
	}
	for _, i := range d.RelatedImages {
		n += overhead + len(i.Name) + len(i.Image)
	}
	for _, p := range d.Properties {
		v := p.Value
		n += overhead + len(v.PackageName) + len(v.VersionRange) + len(v.Group) + len(v.Version) + len(v.Kind)
	}
	return n
}
