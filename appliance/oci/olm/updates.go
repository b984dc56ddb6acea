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
	images   map[string]string          // by bundle
}

// Packages reads the packages of a catalog, by name.
func Packages(walk Walk) (Catalog, error) {
	all := Catalog{}
	_, err := Read(walk, func(d Document) {
		if !d.Defines() {
			return
		}
		p, known := all[d.Owner()]
		if !known {
			p = Package{Channels: map[string][]Entry{}, versions: map[string]*semver.Version{}, images: map[string]string{}}
			all[d.Owner()] = p
		}
		if d.Schema == SchemaChannel {
			p.Channels[d.Name] = append(p.Channels[d.Name], d.Entries...)
		}
		if d.Schema == SchemaBundle {
			p.images[d.Name] = d.Image
		}
		for _, property := range d.Properties {
			if d.Schema == SchemaBundle && property.Type == ProvidesPackage {
				p.versions[d.Name], _ = semver.NewVersion(property.Value.Version)
			}
		}
	})
	return all, err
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
