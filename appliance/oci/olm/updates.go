package olm

import (
	"cmp"
	"maps"
	"slices"

	"github.com/Masterminds/semver/v3"
)

// A Catalog has packages by their names.
type Catalog map[string]Package

// Offers has the versions in a catalog by package and channel, the lowest first.
type Offers map[string]map[string][]Offer

// An Offer is an operator bundle in a channel.
type Offer struct {
	Name    string `json:"name"`
	Version string `json:"version"`        // see [Package.Version]
	Head    bool   `json:"head,omitempty"` // no other entry replaces or skips it
}

// A Package has the channels of an operator, and its versions.
type Package struct {
	Channels map[string][]Entry
	versions map[string]*semver.Version // by bundle; nil for an invalid version
	bundles  map[string]Bundle
}

// A Bundle has the facts that decide whether a cluster can install an operator bundle.
type Bundle struct {
	Offer
	Image      string   // "" if the catalog embeds the manifests
	Related    []string // the other images
	Deployed   []string // the related images that are known to run in the operator's own pods
	Deprecated bool
	dependent  bool // it requires another operator
}

func newBundle(d Document) Bundle {
	b := Bundle{Image: d.Image, dependent: slices.ContainsFunc(d.Properties, Property.isDependency)}
	for _, related := range d.RelatedImages {
		if related.Image == d.Image || related.Image == "" {
			continue
		}
		b.Related = append(b.Related, related.Image)
		if related.Name == "" { // opm adds the images of the operator's deployments without a name
			b.Deployed = append(b.Deployed, related.Image)
		}
	}

	if len(b.Related) == 1 {
		b.Deployed = b.Related
	}
	return b
}

// Packages reads the packages of a catalog, by name. Only the packages in withRelated get [Bundle].Related and
// [Bundle].Deployed, because the related images of an entire catalog take much memory.
func Packages(walk Walk, withRelated ...string) (Catalog, error) {
	all := Catalog{}
	var deprecations []Document
	_, err := Read(walk, func(d Document) {
		if d.Schema == SchemaDeprecations {
			deprecations = append(deprecations, d)
		}
		if !d.Defines() {
			return
		}
		p, known := all[d.Owner()]
		if !known {
			p = Package{Channels: map[string][]Entry{}, versions: map[string]*semver.Version{}, bundles: map[string]Bundle{}}
			all[d.Owner()] = p
		}
		if d.Schema == SchemaChannel {
			p.Channels[d.Name] = append(p.Channels[d.Name], d.Entries...)
		}
		if !slices.Contains(withRelated, d.Owner()) {
			d.RelatedImages = nil
		}
		if d.Schema == SchemaBundle {
			p.bundles[d.Name] = newBundle(d)
		}
		for _, property := range d.Properties {
			if d.Schema == SchemaBundle && property.Type == ProvidesPackage {
				p.versions[d.Name], _ = semver.NewVersion(property.Value.Version)
			}
		}
	})

	for _, d := range deprecations {
		all[d.Package].deprecate(d.Entries)
	}
	return all, err
}

// deprecate marks bundles. OLM ignores the deprecation of a channel or a package when it chooses a bundle.
func (p Package) deprecate(entries []Entry) {
	for _, e := range entries {
		if e.Reference == nil || e.Reference.Schema != SchemaBundle {
			continue
		}
		if b, known := p.bundles[e.Reference.Name]; known {
			b.Deprecated = true
			p.bundles[e.Reference.Name] = b
		}
	}
}

func (p Package) bundle(name string) Bundle {
	b := p.bundles[name]
	b.Offer = p.offer(name)
	return b
}

// Version returns the version of a bundle, or its name if it has no valid version.
func (p Package) Version(bundle string) string {
	if v := p.versions[bundle]; v != nil {
		return v.Original()
	}
	return bundle
}

// Offers returns the versions in all channels.
func (c Catalog) Offers() Offers {
	all := Offers{}
	for name, p := range c {
		all[name] = map[string][]Offer{}
		for channel, entries := range p.Channels {
			heads := Heads(entries)
			for _, e := range slices.SortedFunc(slices.Values(entries), p.compare) {
				o := p.offer(e.Name)
				o.Head = slices.Contains(heads, e.Name)
				all[name][channel] = append(all[name][channel], o)
			}
		}
	}
	return all
}

func (p Package) offer(bundle string) Offer { return Offer{Name: bundle, Version: p.Version(bundle)} }

// Heads returns the sorted names of the entries that no other entry replaces or skips.
func Heads(entries []Entry) []string {
	heads := map[string]bool{}
	for _, e := range entries {
		heads[e.Name] = true
	}

	for _, e := range entries {
		delete(heads, e.Replaces)
		for _, skipped := range e.Skips {
			delete(heads, skipped)
		}
	}
	return slices.Sorted(maps.Keys(heads))
}

// Ends returns the lowest and the highest version of a channel, or "" if the channel is empty.
func (p Package) Ends(channel string) (lowest, highest string) {
	entries := p.Channels[channel]
	if len(entries) == 0 {
		return "", ""
	}
	return p.Version(slices.MinFunc(entries, p.compare).Name), p.Version(slices.MaxFunc(entries, p.compare).Name)
}

func (p Package) compare(a, b Entry) int {
	invalid := semver.New(0, 0, 0, "", "")
	return cmp.Or(p.versions[a.Name], invalid).Compare(cmp.Or(p.versions[b.Name], invalid))
}
