package olm

import (
	"cmp"
	"maps"
	"slices"

	"github.com/Masterminds/semver/v3"
)

// A Package has the channels of an operator, and its versions.
type Package struct {
	Channels map[string][]Entry
	versions map[string]*semver.Version // by bundle; nil for an invalid version
}

// Packages reads the packages of a catalog, by name.
func Packages(walk Walk) (map[string]Package, error) {
	all := map[string]Package{}
	_, err := Read(walk, func(d Document) {
		if !d.Defines() {
			return
		}
		p, known := all[d.Owner()]
		if !known {
			p = Package{Channels: map[string][]Entry{}, versions: map[string]*semver.Version{}}
			all[d.Owner()] = p
		}
		if d.Schema == SchemaChannel {
			p.Channels[d.Name] = append(p.Channels[d.Name], d.Entries...)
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

// Stranded returns the versions of a channel that the next catalog neither offers nor updates, the lowest first. If
// next lacks the channel, all its channels count, because a subscription can change its channel.
func (p Package) Stranded(channel string, next Package) (versions []string) {
	successors := next.Channels[channel]
	if len(successors) == 0 {
		successors = slices.Concat(slices.Collect(maps.Values(next.Channels))...)
	}
	named := map[string]bool{}
	var ranges []*semver.Constraints
	for _, e := range successors {
		for _, name := range append([]string{e.Name, e.Replaces}, e.Skips...) {
			named[name] = true
		}
		if r, err := semver.NewConstraint(e.SkipRange); err == nil && e.SkipRange != "" {
			r.IncludePrerelease = true // as in OLM
			ranges = append(ranges, r)
		}
	}
	for _, e := range slices.SortedFunc(slices.Values(p.Channels[channel]), p.compare) {
		v := p.versions[e.Name]
		inRange := v != nil && slices.ContainsFunc(ranges, func(r *semver.Constraints) bool { return r.Check(v) })
		if !named[e.Name] && !inRange {
			versions = append(versions, p.Version(e.Name))
		}
	}
	return versions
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
