package imageset

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/Masterminds/semver/v3"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/oci/olm"
)

// An updatePath has the versions that lead from the far side's head of a channel to the vendor's head.
type updatePath struct {
	pkg, channel string
	head         string   // the vendor's
	added        []string // the bundles that the file does not select in this channel, the lowest first
}

// farOffers returns the offers of the catalogs behind the air gap whose subscriptions the request must continue.
func (r catalogRequest) farOffers(far map[string]olm.Offers, selected map[string]selection) []olm.Offers {
	names := r.target.names
	_, withoutHost, _ := strings.Cut(r.target.vendor, "/") // the name that oc-mirror gives
	if !r.hasTarget() {
		names = []string{r.target.vendor, withoutHost}
	}
	if found := findOffers(far, "", names); found != nil {
		return []olm.Offers{found}
	}

	var all []olm.Offers
	repository, _, _ := strings.Cut(names[0], ":")
	seen := map[string]bool{}
	for _, name := range slices.Sorted(maps.Keys(far)) {
		if prefix, _, below := strings.Cut(name, "/"+repository+":"); below && !seen[prefix] { // of bundle load --to
			seen[prefix] = true
			all = append(all, findOffers(far, prefix+"/", names))
		}
	}
	if len(all) > 0 {
		return all
	}

	// A new target takes over only its own packages, because the catalog with the vendor's name remains.
	renamed := maps.Clone(findOffers(far, "", []string{r.target.vendor, withoutHost}))
	maps.DeleteFunc(renamed, func(name string, _ map[string][]olm.Offer) bool { return selected[name].channels == nil })
	return []olm.Offers{renamed}
}

// findOffers returns the catalog with one of the names, or else with the previous version's tag, or else nil.
func findOffers(far map[string]olm.Offers, prefix string, names []string) olm.Offers {
	for _, name := range names {
		if found := far[prefix+name]; found != nil {
			return found
		}
	}
	for _, name := range names {
		if previous := olm.Previous(prefix+name, slices.Collect(maps.Keys(far))); previous != "" {
			return far[previous]
		}
	}
	return nil
}

// addPaths selects the update paths for the channels of an entry that have no bounds.
func (c *catalogSelection) addPaths(s *Set, o operator) {
	platforms, _ := platformsOf(o.Platforms) // operator.add has checked the entry
	for _, w := range o.packageSpecs(c.packages) {
		if o.Full || len(w.Bundles) > 0 {
			continue
		}

		channels, _ := w.channels(c.packages[w.Name])
		for _, channel := range slices.DeleteFunc(channels, channelSpec.ranged) {
			for _, name := range c.selectPath(w.Name, channel.Name) {
				images, _ := c.packages[w.Name].bundles[name].pulledImages(s.Blocked) // the caller reports invalid names
				for _, image := range images {
					s.AddOptional(image, platforms)
				}
			}
		}
	}
}

// selectPath selects the update path of a channel, and returns its bundles. The channel must have a head.
func (c *catalogSelection) selectPath(pkg, channel string) (names []string) {
	p := c.packages[pkg]
	chain, _ := p.chain(channel)
	for _, from := range c.farHeads(pkg, channel) {
		if c.vendorContinues(pkg, []string{channel}, from) {
			names = append(names, p.pathFrom(from, channel, chain)...)
		}
	}
	slices.SortFunc(names, p.compare)

	path := updatePath{pkg: pkg, channel: channel, head: chain[0].Name}
	selected := c.selected[pkg].channels
	for _, name := range names {
		if !slices.Contains(selected[channel], name) {
			selected[channel] = append(selected[channel], name)
			path.added = append(path.added, name)
		}
	}
	if len(path.added) > 0 {
		c.paths = append(c.paths, path)
	}
	return names
}

// farHeads returns the far side's heads of a channel. It adds those of lost channels, whose subscriptions must move.
func (c *catalogSelection) farHeads(pkg, channel string) (heads []olm.Offer) {
	for _, offers := range c.far {
		for name, versions := range offers[pkg] {
			if lost := len(c.selected[pkg].channels[name]) == 0; lost || name == channel {
				heads = append(heads, versions...)
			}
		}
	}
	return slices.DeleteFunc(heads, func(o olm.Offer) bool { return !o.Head })
}

func (c *catalogSelection) vendorContinues(pkg string, channels []string, from olm.Offer) bool {
	vendor := olm.Catalog{pkg: {Channels: c.packages[pkg].channels}}
	return vendor.Obstacle(olm.Subscription{Package: pkg, Channels: channels, Installed: from}) == olm.NoObstacle
}

// pathFrom selects as minVersion does. It also takes versions with a suffix, and those that a skipped version skips.
func (p *operatorPackage) pathFrom(from olm.Offer, channel string, chain []entry) []string {
	head := chain[0].Name
	if from.Name == head {
		return nil
	}

	lowest, _ := semver.NewVersion(from.Version) // without a version, only the name counts
	wanted := func(name string) bool {
		v := p.bundles[name].version
		higher := v != nil && lowest != nil && !v.LessThan(lowest)
		return higher || name == from.Name || name == head
	}
	names := slices.Concat(cut(chain, wanted), p.remainingEntries(channel, nil, wanted))
	return slices.Collect(maps.Keys(reachableFrom(head, p.entries(channel, names))))
}

// prunePaths deselects the added versions that no longer lead to their head, so that none of them replaces the head.
func (c *catalogSelection) prunePaths() {
	for _, path := range c.paths {
		selected := c.selected[path.pkg].channels
		kept := path.connected(c.packages[path.pkg].entries(path.channel, selected[path.channel]))
		selected[path.channel] = slices.DeleteFunc(selected[path.channel], func(name string) bool {
			return !kept[name] && slices.Contains(path.added, name)
		})
	}
}

// connected returns the entries that lead to the head. If the head is incomplete, the path ends as high as it can.
func (p updatePath) connected(entries map[string]entry) map[string]bool {
	if kept := reachableFrom(p.head, entries); len(kept) > 0 {
		return kept
	}
	for _, end := range slices.Backward(p.added) {
		if kept := reachableFrom(end, entries); kept[p.added[0]] {
			return kept
		}
	}
	return nil
}

// brokenPaths returns the package and version of each far head whose added path is incomplete.
func (c *catalogSelection) brokenPaths(offered olm.Catalog) (heads []string) {
	for _, path := range c.paths {
		s := olm.Subscription{Package: path.pkg, Channels: []string{path.channel}}
		for _, s.Installed = range c.farHeads(path.pkg, path.channel) {
			if c.vendorContinues(s.Package, s.Channels, s.Installed) && offered.Obstacle(s) != olm.NoObstacle {
				heads = append(heads, s.Package+" "+s.Installed.Version)
			}
		}
	}
	return distinct(heads)
}

// describePaths returns a message for each channel that offers added versions.
func (c *catalogSelection) describePaths(offered olm.Catalog) (messages []string) {
	for _, path := range c.paths {
		var versions []string
		for _, name := range path.added {
			if slices.ContainsFunc(offered[path.pkg].Channels[path.channel], func(e entry) bool { return e.Name == name }) {
				versions = append(versions, c.packages[path.pkg].version(name))
			}
		}
		if len(versions) > 0 {
			messages = append(messages, fmt.Sprintf("%s: package %s: channel %s: %s, for the update from --base",
				c.image, path.pkg, path.channel, strings.Join(versions, ", ")))
		}
	}
	return messages
}

// describeLosses returns warnings about the subscriptions to a far catalog that cannot continue after the load.
func (c *catalogSelection) describeLosses(far olm.Offers, offered olm.Catalog) []string {
	d := bundle.CompareOffers(far, offered)
	d.Catalog = c.image
	warnings := d.Removals()

	for _, s := range d.Stranded {
		var channels []string // the subscriptions to a lost channel can move to any other
		if offered[s.Package].Channels[s.Channel] != nil {
			channels = []string{s.Channel}
		}

		var ours, vendors []string
		for _, from := range far[s.Package][s.Channel] {
			switch {
			case !slices.Contains(s.Versions, from.Version):
			case c.vendorContinues(s.Package, channels, from):
				ours = append(ours, from.Version)
			default:
				vendors = append(vendors, from.Version)
			}
		}

		if len(ours) > 0 {
			s.Versions = ours
			warnings = append(warnings, c.describeStranded(s))
		}
		if len(vendors) > 0 {
			warnings = append(warnings, fmt.Sprintf("the vendor's %s has no update path for %s %s of channel %s: if a "+
				"cluster runs such a version, ask the vendor how to update it",
				c.image, s.Package, strings.Join(vendors, ", "), s.Channel))
		}
	}
	return warnings
}

// describeStranded returns the warning about versions for which only the vendor has a path.
func (c *catalogSelection) describeStranded(s bundle.Stranded) string {
	if !slices.Contains(c.incomplete, s.Package) {
		return s.Describe(c.image)
	}
	return fmt.Sprintf("%s has no update path for %s %s of channel %s: when the missing images are available, create "+
		"a bundle with minVersion: %s, because --base no longer finds that version after this load",
		c.image, s.Package, strings.Join(s.Versions, ", "), s.Channel, s.Versions[0])
}
