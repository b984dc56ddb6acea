package imageset

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/Masterminds/semver/v3"

	"skerry.dev/skerry/appliance/oci/olm"
)

// bundles returns the names of the operator bundles that oc-mirror v2 selects from one channel. The list is empty if
// the channel has no version in the range.
func (c channelSpec) bundles(p *operatorPackage, full bool, note func(string)) (names []string, err error) {
	switch {
	case full && c.ranged():
		return nil, errors.New("full: true takes all versions: remove either full, or minVersion and maxVersion")
	case full:
		for _, e := range p.channels[c.Name] {
			names = append(names, e.Name)
		}
		return names, nil
	case c.exact():
		return p.withVersion(c.MinVersion)
	}
	chain, err := p.chain(c.Name)
	if err != nil {
		return nil, fmt.Errorf("%w: tell the publisher of the catalog; meanwhile select other channels or packages, "+
			"one version, or full: true", err)
	}
	if !c.ranged() {
		return []string{chain[0].Name}, nil
	}
	within, err := c.constraints()
	if err != nil {
		return nil, err
	}
	wanted := func(name string) bool { v := p.bundles[name].version; return v != nil && within.Check(v) }
	names = cut(chain, wanted)

	within.IncludePrerelease = true // now wanted follows the numbers alone, as a reader of the range does
	if missed := p.remainingEntries(c.Name, names, wanted); len(missed) > 0 {
		note(fmt.Sprintf("channel %s: %s: as in oc-mirror, a range takes only versions on the path of updates, and "+
			"versions with a suffix only if a bound has one, such as 1.2.0-0", c.Name, strings.Join(missed, ", ")))
	}
	return names, nil
}

func (c channelSpec) ranged() bool { return c.MinVersion != "" || c.MaxVersion != "" }

// exact reports whether the range names one version.
func (c channelSpec) exact() bool { return c.MinVersion != "" && c.MinVersion == c.MaxVersion }

// bounds describes the range for a message.
func (c channelSpec) bounds() string {
	return fmt.Sprintf("from %s to %s", cmp.Or(c.MinVersion, "the first"), cmp.Or(c.MaxVersion, "the last"))
}

// constraints returns the range. The library is the one that oc-mirror uses, so both agree on short versions such as
// 1.2 and on suffixes.
func (c channelSpec) constraints() (*semver.Constraints, error) {
	var terms []string
	for _, bound := range [][2]string{{">=", c.MinVersion}, {"<=", c.MaxVersion}} {
		if bound[1] == "" {
			continue
		}
		if _, err := parseBound(bound[1]); err != nil {
			return nil, err
		}
		terms = append(terms, bound[0]+bound[1])
	}
	return semver.NewConstraint(strings.Join(terms, " "))
}

func parseBound(text string) (*semver.Version, error) {
	v, err := semver.NewVersion(text)
	if err != nil {
		return nil, fmt.Errorf("%.100q is not a version: write minVersion and maxVersion like 1.2.3", text)
	}
	return v, nil
}

// withVersion returns the bundles of the package that have a version, in whatever channel they are. Versions that
// differ only after a plus sign are equal. If the text spells one of them out, withVersion returns only that one.
func (p *operatorPackage) withVersion(text string) (names []string, err error) {
	want, err := parseBound(text)
	if err != nil {
		return nil, err
	}
	for _, name := range slices.Sorted(maps.Keys(p.bundles)) {
		switch v := p.bundles[name].version; {
		case v == nil || !v.Equal(want):
		case v.Metadata() != "" && v.Metadata() == want.Metadata():
			return []string{name}, nil
		default:
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return nil, fmt.Errorf("the package has no version %s: its bundles are %s", text, keys(p.bundles))
	}
	return names, nil
}

// chain returns the head of a channel, and then each entry that the one before replaces. The head is the only entry
// that no other entry replaces or skips. The last entry may name a bundle that is not in the channel.
func (p *operatorPackage) chain(channel string) ([]entry, error) {
	entries := map[string]entry{}
	for _, e := range p.channels[channel] {
		entries[e.Name] = e
	}
	heads := headsOf(entries)
	switch {
	case len(heads) == 0:
		return nil, errors.New("it has no head, because it is empty or its entries form a cycle")
	case len(heads) > 1:
		return nil, fmt.Errorf("it has several heads, %s", strings.Join(heads, ", "))
	}
	chain := []entry{entries[heads[0]]}
	for next := chain[0].Replaces; next != ""; next = entries[next].Replaces {
		if len(chain) > len(entries) {
			return nil, errors.New("its entries replace each other in a cycle")
		}
		e := entries[next]
		e.Name = next
		chain = append(chain, e)
	}
	return chain, nil
}

func headsOf(entries map[string]entry) []string {
	return olm.Heads(slices.Collect(maps.Values(entries)))
}

// cut returns the names in the shortest piece of a chain that reaches all wanted bundles, and the wanted bundles that
// this piece skips. Unwanted entries inside the piece stay, because updates lead through them.
func cut(chain []entry, wanted func(name string) bool) (names []string) {
	reached := map[string]bool{}
	var between []string // the entries since the last one that reached a further bundle
	for _, e := range slices.Backward(chain) {
		before := len(reached)
		for _, name := range append([]string{e.Name}, e.Skips...) {
			if wanted(name) && !reached[name] {
				reached[name] = true
				names = append(names, name)
			}
		}
		if len(reached) > 0 {
			between = append(between, e.Name)
		}
		if len(reached) > before {
			names, between = append(names, between...), nil
		}
	}
	return names
}

// remainingEntries returns the wanted entries of a channel that are not among the taken names.
func (p *operatorPackage) remainingEntries(channel string, taken []string, wanted func(string) bool) (names []string) {
	sorted := slices.Sorted(slices.Values(taken))
	for _, e := range p.channels[channel] {
		if _, found := slices.BinarySearch(sorted, e.Name); !found && wanted(e.Name) {
			names = append(names, e.Name)
		}
	}
	return names
}

// lists reports whether a channel has an entry for a bundle.
func (p *operatorPackage) lists(channel, bundle string) bool {
	return slices.ContainsFunc(p.channels[channel], func(e entry) bool { return e.Name == bundle })
}

// version returns the version of a bundle, or its name if it has no valid version.
func (p *operatorPackage) version(bundle string) string {
	if v := p.bundles[bundle].version; v != nil {
		return v.Original()
	}
	return bundle
}

// versions lists the versions in a channel for a message.
func (p *operatorPackage) versions(channel string) string {
	var all []string
	for _, e := range p.channels[channel] {
		if v := p.bundles[e.Name].version; v != nil {
			all = append(all, v.String())
		}
	}
	return cmp.Or(strings.Join(all, ", "), "none")
}
