package imageset

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// operator is an entry of mirror.operators. It selects packages from a catalog.
type operator struct {
	Catalog                     string         `json:"catalog"`
	Full                        bool           `json:"full"`
	Packages                    []packageSpec  `json:"packages"`
	TargetName                  string         `json:"targetName"`
	TargetCatalog               string         `json:"targetCatalog"`
	TargetTag                   string         `json:"targetTag"`
	TargetCatalogSourceTemplate string         `json:"targetCatalogSourceTemplate"`
	SkipDependencies            bool           `json:"skipDependencies"`
	OriginalRef                 string         `json:"originalRef"`
	Platforms                   []platformSpec `json:"platforms"`
}

type packageSpec struct {
	Name           string        `json:"name"`
	DefaultChannel string        `json:"defaultChannel"`
	Channels       []channelSpec `json:"channels"`
	Bundles        []bundleSpec  `json:"bundles"`
	MinVersion     string        `json:"minVersion"`
	MaxVersion     string        `json:"maxVersion"`
}

type bundleSpec struct {
	Name string `json:"name"`
}

type channelSpec struct {
	Name       string `json:"name"`
	MinVersion string `json:"minVersion"`
	MaxVersion string `json:"maxVersion"`
}

// isWhole reports whether the entry asks for the catalog as it is.
func (o operator) isWhole() bool { return o.Full && len(o.Packages) == 0 }

// add adds the selected operator bundles and their related images to s. It also adds its selections
// to those in union. The notes in s name the parts of the catalog that a reader of the entry may expect in vain.
func (o operator) add(s *Set, all catalog, union map[string]selection) error {
	if o.TargetCatalogSourceTemplate != "" {
		s.note("%s: targetCatalogSourceTemplate: edit the CatalogSource that skerry node-config openshift prints",
			o.Catalog)
	}
	selected, err := o.selections(all, s)
	if err != nil {
		return err
	}
	s.Exceeded = append(s.Exceeded, o.exceededLimits(all)...)

	var images []string
	some := false
	for _, name := range slices.Sorted(maps.Keys(selected)) {
		union[name] = union[name].with(selected[name])
		for _, bundle := range selected[name].bundles() {
			b, known := all[name].bundles[bundle]
			if !known {
				s.note("%s: package %s: a channel lists %s, but the catalog has no such bundle", o.Catalog, name, bundle)
			}
			pulled, _ := b.pulledImages(s.Blocked) // the caller reports invalid names
			images = append(images, pulled...)
			some = some || known
		}
	}
	if !some {
		return errors.New("the entry selects no operator: check its packages, channels and versions")
	}
	return s.add(o.Platforms, images...)
}

// selections returns the operator bundles that oc-mirror v2 selects, by package.
func (o operator) selections(all catalog, s *Set) (map[string]selection, error) {
	selected := map[string]selection{}
	if o.isWhole() {
		for name, p := range all {
			selected[name] = selection{channels: map[string][]string{anyChannel: slices.Collect(maps.Keys(p.bundles))}}
		}
		return selected, nil
	}

	for _, w := range o.packageSpecs(all) {
		p, known := all[w.Name]
		if !known {
			return nil, fmt.Errorf("it has no package %s: correct the name or remove it (oc-mirror ignores such a name)",
				w.Name)
		}
		names, err := w.bundles(p, o.Full, func(text string) { s.note("%s: package %s: %s", o.Catalog, w.Name, text) })
		if err == nil && len(o.Packages) > 0 {
			err = w.checkDefault(p)
		}
		if err != nil {
			return nil, fmt.Errorf("package %s: %w", w.Name, err)
		}
		selected[w.Name] = selected[w.Name].with(selection{names, w.DefaultChannel})
	}
	return selected, nil
}

// packageSpecs returns the named packages, or all packages if none is named.
func (o operator) packageSpecs(all catalog) (specs []packageSpec) {
	if len(o.Packages) > 0 {
		return o.Packages
	}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		specs = append(specs, packageSpec{Name: name})
	}
	return specs
}

// bundles returns the names of the operator bundles that are selected from one package, by channel.
func (s packageSpec) bundles(p *operatorPackage, full bool, note func(string)) (map[string][]string, error) {
	if len(s.Bundles) > 0 {
		names, err := s.named(p)
		return map[string][]string{anyChannel: names}, err
	}
	channels, err := s.channels(p)
	if err != nil {
		return nil, err
	}
	names := map[string][]string{}
	for _, c := range channels {
		kept, err := c.bundles(p, full, note)
		switch {
		case err != nil:
			return nil, fmt.Errorf("channel %s: %w", c.Name, err)
		case len(kept) == 0 && c.Name == cmp.Or(s.DefaultChannel, p.defaultChannel):
			return nil, c.emptyDefault(p)
		case len(kept) == 0:
			note(fmt.Sprintf("channel %s has no version %s", c.Name, c.bounds()))
		}
		if len(s.Channels) > 0 && c.exact() && !p.lists(c.Name, kept[0]) {
			note(fmt.Sprintf("channel %s does not list %s: the bundle has this version, but a subscription to the "+
				"channel cannot install it", c.Name, kept[0]))
		}
		names[c.Name] = append(names[c.Name], kept...)
	}
	return names, nil
}

// emptyDefault returns the error for a default channel that has no version in the range.
func (c channelSpec) emptyDefault(p *operatorPackage) error {
	versions, more := p.versions(c.Name), ""
	if strings.Contains(versions, "-") {
		more += "; a range takes versions with a suffix only if a bound has one, such as 1.2.0-0"
	}
	if c.Name != p.defaultChannel {
		more += "; oc-mirror checks only the default channel of the catalog"
	}
	return fmt.Errorf("the default channel %s has no version %s: change the range, or set defaultChannel to another "+
		"channel; the channel has %s%s", c.Name, c.bounds(), versions, more)
}

// named returns the bundles that are selected by name. It returns an error if the package lacks one.
func (s packageSpec) named(p *operatorPackage) (names []string, err error) {
	if s.MinVersion != "" || s.MaxVersion != "" || len(s.Channels) > 0 {
		return nil, errors.New("bundles are named, and channels or versions too: leave out the one or the other")
	}
	for _, b := range s.Bundles {
		if _, known := p.bundles[b.Name]; !known {
			return nil, fmt.Errorf("it has no bundle %s: there are %s", b.Name, keys(p.bundles))
		}
		names = append(names, b.Name)
	}
	return names, nil
}

// channels returns the named channels, or all channels if none is named. Each has the range that holds for it.
func (s packageSpec) channels(p *operatorPackage) ([]channelSpec, error) {
	return s.channelsAmong(slices.Sorted(maps.Keys(p.channels)))
}

func (s packageSpec) channelsAmong(names []string) ([]channelSpec, error) {
	all := slices.Clone(s.Channels)
	if len(all) == 0 {
		for _, name := range names {
			all = append(all, channelSpec{Name: name})
		}
	}
	for i, c := range all {
		if !slices.Contains(names, c.Name) {
			return nil, fmt.Errorf("it has no channel %s (oc-mirror ignores such a name): there are %s", c.Name,
				strings.Join(names, ", "))
		}
		if s.MinVersion == "" && s.MaxVersion == "" {
			continue
		}
		if c.ranged() {
			return nil, fmt.Errorf("the package and its channel %s both have a range: give minVersion and maxVersion "+
				"either to the package or to its channels", c.Name)
		}
		all[i].MinVersion = s.MinVersion
		all[i].MaxVersion = s.MaxVersion
	}
	return all, nil
}

// checkDefault returns an error if the default channel is not among the selected channels.
func (s packageSpec) checkDefault(p *operatorPackage) error {
	name := cmp.Or(s.DefaultChannel, p.defaultChannel)
	selected := slices.Sorted(maps.Keys(p.channels))
	if len(s.Channels) > 0 {
		selected = nil
		for _, c := range s.Channels {
			selected = append(selected, c.Name)
		}
	}
	if name == "" || slices.Contains(selected, name) {
		return nil
	}
	return fmt.Errorf("the default channel %s is not among the selected channels: select it, or set defaultChannel "+
		"to one of %s", name, strings.Join(selected, ", "))
}

// keys lists the keys of a map for a message.
func keys[V any](m map[string]V) string { return strings.Join(slices.Sorted(maps.Keys(m)), ", ") }
