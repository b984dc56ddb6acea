package imageset

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/oci/olm"
)

// anyChannel stands for all channels that list a selected bundle.
const anyChannel = ""

// A selection has the names of the operator bundles that are selected from one package, by channel.
type selection struct {
	channels       map[string][]string
	defaultChannel string // "" means the default of the catalog
}

// bundles returns the sorted names of all selected bundles.
func (s selection) bundles() []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(slices.Collect(maps.Values(s.channels))...))))
}

// with returns the union of two selections. The first default channel wins.
func (s selection) with(other selection) selection {
	both := selection{map[string][]string{}, cmp.Or(s.defaultChannel, other.defaultChannel)}
	for _, one := range []selection{s, other} {
		for channel, names := range one.channels {
			both.channels[channel] = append(both.channels[channel], names...)
		}
	}
	return both
}

// A filteredPackage is a package in a filtered catalog. It keeps the rules without which opm serves no catalog: each
// channel has one head, each entry has a bundle, each bundle is in a channel, and the default channel exists.
type filteredPackage struct {
	defaultChannel string
	channels       map[string]map[string]bool // the names of the entries
	bundles        map[string]bool
}

// filter returns the part of a package that a filtered catalog offers. It has no channel if no channel lists a selected
// bundle. No update is invented: if selected versions do not lead to the newest one, they are left out with a note.
func (p *operatorPackage) filter(s selection, note func(string)) filteredPackage {
	o := filteredPackage{cmp.Or(s.defaultChannel, p.defaultChannel), map[string]map[string]bool{}, map[string]bool{}}
	for _, channel := range slices.Sorted(maps.Keys(p.channels)) {
		entries := p.entries(channel, slices.Concat(s.channels[channel], s.channels[anyChannel]))
		kept := p.reachableEntries(entries)
		maps.DeleteFunc(entries, func(name string, _ entry) bool { return kept[name] })
		if len(entries) > 0 {
			note(fmt.Sprintf("channel %s does not offer %s, because no update leads from there to the newest selected "+
				"version: select a range with minVersion and maxVersion", channel, keys(entries)))
		}
		if len(kept) > 0 {
			o.channels[channel] = kept
			maps.Copy(o.bundles, kept)
		}
	}
	if len(o.channels) == 0 && len(s.channels[anyChannel]) == 0 && len(s.bundles()) > 0 {
		return p.filter(selection{map[string][]string{anyChannel: s.bundles()}, s.defaultChannel}, note)
	}
	if len(o.channels) > 0 && o.channels[o.defaultChannel] == nil {
		first := slices.Min(slices.Collect(maps.Keys(o.channels)))
		note(fmt.Sprintf("the default channel %s, which has no selected version: the filtered catalog has %s as the "+
			"default; to choose another, set defaultChannel", o.defaultChannel, first))
		o.defaultChannel = first
	}
	return o
}

// entries returns the entries of a channel that have one of the names, and a bundle.
func (p *operatorPackage) entries(channel string, names []string) map[string]entry {
	slices.Sort(names)
	all := map[string]entry{}
	for _, e := range p.channels[channel] {
		_, known := p.bundles[e.Name]
		if _, named := slices.BinarySearch(names, e.Name); named && known {
			all[e.Name] = e
		}
	}
	return all
}

// reachableEntries is reachableFrom for the newest head of the entries.
func (p *operatorPackage) reachableEntries(entries map[string]entry) map[string]bool {
	heads := headsOf(entries)
	if len(heads) == 0 {
		return nil
	}
	return reachableFrom(slices.MaxFunc(heads, p.compare), entries)
}

// reachableFrom returns a head, the entries that it reaches along replaces, and the entries that any of them skips.
func reachableFrom(head string, entries map[string]entry) map[string]bool {
	kept := map[string]bool{}
	var skipped []string
	for e, is := entries[head]; is && !kept[e.Name]; e, is = entries[e.Replaces] {
		kept[e.Name] = true
		skipped = append(skipped, e.Skips...)
	}
	for i := 0; i < len(skipped); i++ {
		if e, is := entries[skipped[i]]; is && !kept[e.Name] {
			kept[e.Name] = true
			skipped = append(skipped, e.Skips...)
		}
	}
	return kept
}

// compare orders bundles by their versions, and otherwise by their names.
func (p *operatorPackage) compare(a, b string) int {
	if v, w := p.bundles[a].version, p.bundles[b].version; v != nil && w != nil && !v.Equal(w) {
		return v.Compare(w)
	}
	return strings.Compare(a, b)
}

// graph returns the entries of p that the filter keeps.
func (f filteredPackage) graph(p *operatorPackage) olm.Package {
	channels := map[string][]entry{}
	for channel, kept := range f.channels {
		channels[channel] = slices.DeleteFunc(slices.Clone(p.channels[channel]), func(e entry) bool { return !kept[e.Name] })
	}
	return olm.Package{Channels: channels}
}

// isAll reports whether the filter keeps the whole package.
func (f filteredPackage) isAll(p *operatorPackage) bool {
	for channel, entries := range p.channels {
		if len(f.channels[channel]) != len(entries) {
			return false
		}
	}
	return f.defaultChannel == p.defaultChannel && len(f.bundles) == len(p.bundles)
}
