package imageset

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/oci/olm"
)

// omissionsBytesMax keeps a record well below the limit that registries have for manifests.
const omissionsBytesMax = 1 << 20

// omissions describes the parts of the vendor's catalog that a filtered catalog lacks. It travels in the catalog's
// record, so that any file can be checked behind the air gap (ADR 112).
type omissions struct {
	OtherPackages int `json:"otherPackages,omitempty"`
	// Channels has all the vendor's channels of each offered package.
	Channels map[string]map[string]channelOmissions `json:"channels"`
	// MaxVersions has the file's upper bounds by package and channel. The vendor may publish higher versions later.
	MaxVersions map[string]map[string][]string `json:"maxVersions,omitempty"`
	// BrokenPaths has the far side's heads that have lost their update path because of a missing image.
	BrokenPaths []string `json:"brokenPaths,omitempty"`
}

// channelOmissions has the versions that a channel lacks, by the selection that takes them.
type channelOmissions struct {
	Head     []string `json:"head,omitempty"` // at most one
	InRanges []string `json:"inRanges,omitempty"`
	OnlyFull []string `json:"onlyFull,omitempty"`
}

// encodeOmissions returns the value for [olm.Record.Omissions]. It is empty if the list is too long.
func (c *catalogSelection) encodeOmissions(offers map[string]filteredPackage, graph olm.Catalog) []string {
	all := omissions{Channels: map[string]map[string]channelOmissions{}, MaxVersions: c.maxVersions()}
	for name, p := range c.packages {
		offer, offered := offers[name]
		if offered {
			all.Channels[name] = map[string]channelOmissions{}
			for channel := range p.channels {
				all.Channels[name][channel] = p.omissions(channel, offer.channels[channel])
			}
		} else if len(p.channels) > 0 && len(p.bundles) > 0 {
			all.OtherPackages++
		}
	}

	all.BrokenPaths = c.brokenPaths(graph)

	text, _ := json.Marshal(all) // it has only strings and numbers
	if len(text) > omissionsBytesMax {
		return nil
	}
	return []string{string(text)}
}

func (c *catalogSelection) maxVersions() map[string]map[string][]string {
	all := map[string]map[string][]string{}
	for _, o := range c.entries {
		for _, w := range o.Packages {
			channels, _ := w.channels(c.packages[w.Name]) // the selection has checked them
			for _, channel := range channels {
				if channel.MaxVersion == "" {
					continue
				}
				if all[w.Name] == nil {
					all[w.Name] = map[string][]string{}
				}
				all[w.Name][channel.Name] = append(all[w.Name][channel.Name], channel.MaxVersion)
			}
		}
	}
	return all
}

func (p *operatorPackage) omissions(channel string, offered map[string]bool) (o channelOmissions) {
	chain, _ := p.chain(channel) // without a chain, only full: true selects from the channel
	inRanges := cut(chain, func(string) bool { return true })
	all := p.reachableEntries(p.entries(channel, slices.Collect(maps.Keys(p.bundles))))

	for _, name := range slices.SortedFunc(maps.Keys(all), p.compare) {
		if offered[name] {
			continue
		}

		if len(chain) > 0 && name == chain[0].Name {
			o.Head = []string{p.version(name)}
		}
		if slices.Contains(inRanges, name) {
			o.InRanges = append(o.InRanges, p.version(name))
		} else {
			o.OnlyFull = append(o.OnlyFull, p.version(name))
		}
	}
	return o
}

// A catalogVerdict is the result of comparing an entry with the records of a loaded catalog.
type catalogVerdict struct {
	reasons     []string // why the catalog does not satisfy the entry
	checked     bool     // false if the records cannot decide
	brokenPaths []string
}

// compareRecords checks the entry. Several files can lead to one catalog, so one fitting record is enough.
func (o operator) compareRecords(loaded catalog, record olm.Record) (v catalogVerdict) {
	fits, mayFit := false, false
	for _, text := range record.Omissions {
		var omitted omissions
		if err := json.Unmarshal([]byte(text), &omitted); err != nil {
			continue
		}

		raised, unknown := omitted.raisedBounds(o, loaded, record.Unrecorded)
		v.reasons = append(omitted.neededBy(o, loaded), raised...)
		v.brokenPaths = append(v.brokenPaths, omitted.BrokenPaths...)
		if len(v.reasons) == 0 {
			fits = fits || !unknown
			mayFit = true
		}
	}

	if mayFit {
		v.reasons = nil
	}
	v.checked = fits || len(v.reasons) > 0
	return v
}

// neededBy describes the omissions that an entry selects. loaded must have the entry's packages.
func (all omissions) neededBy(o operator, loaded catalog) (reasons []string) {
	if len(o.Packages) == 0 && all.OtherPackages > 0 {
		reasons = append(reasons, fmt.Sprintf("it lacks %d of the vendor's packages", all.OtherPackages))
	}

	for _, w := range o.packageSpecs(loaded) {
		if len(w.Bundles) > 0 {
			continue
		}

		channels, _ := w.channelsAmong(slices.Sorted(maps.Keys(all.Channels[w.Name]))) // they fit the loaded catalog
		for _, c := range channels {
			if versions := all.Channels[w.Name][c.Name].neededBy(c, o.Full); len(versions) > 0 {
				reasons = append(reasons, fmt.Sprintf("package %s: channel %s lacks %s", w.Name, c.Name,
					strings.Join(versions, ", ")))
			}
		}
	}
	return reasons
}

// raisedBounds describes the upper bounds that the file has raised since the bundle. A high bound proves nothing if the
// bundle had no bound, or if another bundle is unrecorded. Then unknown is true.
func (all omissions) raisedBounds(o operator, loaded catalog, unrecorded bool) (reasons []string, unknown bool) {
	for _, w := range o.Packages {
		switch bound := all.raisedBound(w, loaded[w.Name]); {
		case bound == "":
		case unrecorded || len(all.MaxVersions[w.Name]) == 0:
			unknown = true
		default:
			reasons = append(reasons, fmt.Sprintf("package %s: it was selected with a maxVersion below %s", w.Name, bound))
		}
	}
	return reasons, unknown
}

// raisedBound returns a maxVersion that is above the recorded bounds and all known versions of its channels, or "".
func (all omissions) raisedBound(w packageSpec, loaded *operatorPackage) string {
	for _, c := range append([]channelSpec{{Name: anyChannel, MaxVersion: w.MaxVersion}}, w.Channels...) {
		var known []string
		for channel, entries := range loaded.channels {
			if c.Name != anyChannel && c.Name != channel {
				continue
			}
			known = slices.Concat(known, all.MaxVersions[w.Name][channel], all.Channels[w.Name][channel].InRanges)
			for _, e := range entries {
				known = append(known, loaded.version(e.Name))
			}
		}

		reaches := func(version string) bool { return compareVersions(version, c.MaxVersion) >= 0 }
		if c.MaxVersion != "" && !slices.ContainsFunc(known, reaches) {
			return c.MaxVersion
		}
	}
	return ""
}

func (o channelOmissions) neededBy(c channelSpec, full bool) []string {
	switch {
	case full:
		return slices.Concat(o.InRanges, o.OnlyFull)
	case c.exact(): // the catalog itself shows whether it has the version
		return nil
	case !c.ranged():
		return o.Head
	}

	within, err := c.constraints()
	if err != nil {
		return o.InRanges
	}
	return slices.DeleteFunc(slices.Clone(o.InRanges), func(version string) bool {
		v, _ := parseBound(version) // no range has a bundle without a version
		return v == nil || !within.Check(v)
	})
}
