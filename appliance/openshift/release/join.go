package release

import (
	"maps"
	"slices"
	"strings"

	"golang.org/x/mod/semver"

	"skerry.dev/skerry/appliance/lazy"
)

// channelName matches a name such as stable-4.20. The group is the kind of the channel.
var channelName = lazy.Regexp(`^(.+)-\d+\.\d+$`)

// Join returns one graph with the updates of all named channels, for a cluster that changes its channel on the way
// between two versions. If several channels are named, Join adds the channels of the minor versions in between. It
// fails only if graphs does.
func Join(named []string, from, to string, graphs Graphs) (*Graph, error) {
	joined := &Graph{releases: map[string]Release{}, updates: map[string][]update{}}
	seen := map[string]bool{}
	for queue := slices.Clone(named); len(queue) > 0; queue = queue[1:] {
		if seen[queue[0]] {
			continue
		}
		seen[queue[0]] = true
		g, err := graphs(queue[0])
		if err != nil {
			return nil, err
		}
		joined.add(g)
		if len(named) > 1 {
			queue = append(queue, channelsLike(named, g.minorsBetween(from, to))...)
		}
	}
	joined.versions = slices.SortedFunc(maps.Keys(joined.releases), compare)
	joined.order()
	return joined, nil
}

// add adds the releases and updates of another graph.
func (g *Graph) add(other *Graph) {
	for version, r := range other.releases {
		if g.releases[version].Payload == "" {
			g.releases[version] = r
		}
		g.updates[version] = append(g.updates[version], other.updates[version]...)
	}
}

// MinorOf returns 4.20 for 4.20.3.
func MinorOf(version string) string { return strings.TrimPrefix(semver.MajorMinor("v"+version), "v") }

// minorsBetween returns the minor versions of g that are above the minor version of from, and below that of to.
func (g *Graph) minorsBetween(from, to string) (minors []string) {
	for _, version := range g.versions {
		if minor := MinorOf(version); compare(MinorOf(from), minor) < 0 && compare(minor, MinorOf(to)) < 0 {
			minors = append(minors, minor)
		}
	}
	return slices.Compact(minors)
}

// channelsLike returns the channels for the minor versions that have the kind of a named channel.
func channelsLike(named, minors []string) (all []string) {
	for _, name := range named {
		parts := channelName().FindStringSubmatch(name)
		if parts == nil {
			continue
		}
		for _, minor := range minors {
			kind := parts[1]
			if kind == "eus" && strings.ContainsAny(minor[len(minor)-1:], "13579") { // only even versions have EUS channels
				kind = "stable"
			}
			all = append(all, kind+"-"+minor)
		}
	}
	return all
}
