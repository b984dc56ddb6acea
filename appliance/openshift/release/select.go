package release

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// A Channel asks for releases of one channel. Its fields have the meaning that they have for oc-mirror.
type Channel struct {
	Name         string `json:"name"`
	MinVersion   string `json:"minVersion"`
	MaxVersion   string `json:"maxVersion"`
	ShortestPath bool   `json:"shortestPath"`
	Full         bool   `json:"full"`
}

// A Selection has the releases of one channel, or of the update path across several channels.
type Selection struct {
	Name     string    // of the channel, or of the first and the last channel
	Releases []Release // oldest first, or in the order of the updates
	Path     bool      // Releases is an update path
	Risks    []Risk    // of the conditional updates on the path
	// Hole is not empty if no updates lead to the end of the path. It says which are missing.
	Hole string
	// Break is not empty if the path ends early, because the next channel does not have its last release.
	Break string
}

// Graphs returns the graph of a channel.
type Graphs func(channel string) (*Graph, error)

// Check returns an error if a channel is named twice, or if its versions can select nothing.
func Check(channels []Channel) error {
	named := map[string]bool{}
	for _, c := range channels {
		if c.Name == "" {
			return fmt.Errorf("a channel has no name: give it one, such as %s", exampleChannel)
		}
		if named[c.Name] {
			return fmt.Errorf("%s is named twice: name it once, with the lowest and the highest version", c.Name)
		}
		named[c.Name] = true
		for _, v := range []string{c.MinVersion, c.MaxVersion} {
			if err := checkVersion(v); err != nil && v != "" {
				return fmt.Errorf("%s: %w", c.Name, err)
			}
		}
		if c.MaxVersion != "" && compare(c.MinVersion, c.MaxVersion) > 0 {
			return fmt.Errorf("%s: minVersion %s is above maxVersion %s: swap them", c.Name, c.MinVersion, c.MaxVersion)
		}
	}
	return nil
}

const exampleChannel = "stable-4.20"

// Select returns a Selection for each channel. For several channels, a last Selection has the path across them. The
// channels must have passed [Check]. Select calls graphs at most once for each channel.
func Select(channels []Channel, graphs Graphs) (all []Selection, err error) {
	s := selector{graphs, map[string]*Graph{}}
	channels = slices.Clone(channels)
	for i, c := range channels {
		g, err := s.graph(c.Name)
		if err != nil {
			return nil, err
		}
		if len(g.versions) == 0 {
			return nil, fmt.Errorf("%s has no releases: check the name of the channel and the architecture", c.Name)
		}
		channels[i] = c.withEnds(g)
		one, err := channels[i].within(g)
		if err != nil {
			return nil, err
		}
		all = append(all, one)
	}
	if len(channels) < 2 {
		return all, nil
	}
	first := slices.MinFunc(channels, func(a, b Channel) int { return compare(a.MinVersion, b.MinVersion) })
	last := slices.MaxFunc(channels, func(a, b Channel) int { return compare(a.MaxVersion, b.MaxVersion) })
	across, err := s.across(first, last)
	return append(all, across), err
}

// withEnds returns c with both versions set.
func (c Channel) withEnds(g *Graph) Channel {
	if c.MinVersion == "" && c.MaxVersion == "" && !c.Full {
		c.MinVersion = g.newest()
	}
	c.MinVersion = cmp.Or(c.MinVersion, g.versions[0])
	c.MaxVersion = cmp.Or(c.MaxVersion, g.newest())
	return c
}

// within selects the releases of c, which must have both versions.
func (c Channel) within(g *Graph) (Selection, error) {
	if c.ShortestPath {
		if err := cmp.Or(g.need(c.Name, c.MinVersion), g.need(c.Name, c.MaxVersion)); err != nil {
			return Selection{}, err
		}
		s := Selection{Name: c.Name, Path: true, Releases: []Release{g.releases[c.MinVersion]}}
		s.extend(g, c.Name, c.MaxVersion)
		return s, nil
	}
	s := Selection{Name: c.Name, Releases: g.between(c.MinVersion, c.MaxVersion)}
	if len(s.Releases) == 0 {
		return s, g.lacks(c.Name, "from "+c.MinVersion+" to "+c.MaxVersion)
	}
	return s, nil
}

// need returns an error unless the graph of a channel has the version.
func (g *Graph) need(channel, version string) error {
	if g.has(version) {
		return nil
	}
	return g.lacks(channel, version)
}

func (g *Graph) lacks(channel, versions string) error {
	return fmt.Errorf("%s has no release %s: choose from its releases, which go from %s to %s",
		channel, versions, g.versions[0], g.newest())
}

// extend continues the path to a version of a channel. If it cannot, it sets Break or Hole, and returns false.
func (s *Selection) extend(g *Graph, channel, to string) bool {
	from := s.Releases[len(s.Releases)-1].Version
	if !g.has(from) {
		s.Break = fmt.Sprintf("%s does not have %s", channel, from)
		return false
	}
	way, risks, found := g.Path(from, to)
	if !found {
		s.Hole = fmt.Sprintf("%s has no updates that lead from %s to %s", channel, from, to)
	}
	s.Releases = append(s.Releases, way...)
	s.Risks = append(s.Risks, risks...)
	return found
}

// A selector remembers graphs, so that all selections see the same releases.
type selector struct {
	fetch Graphs
	known map[string]*Graph
}

func (s selector) graph(channel string) (g *Graph, err error) {
	if s.known[channel] == nil {
		if s.known[channel], err = s.fetch(channel); err != nil {
			return nil, fmt.Errorf("%s: %w", channel, err)
		}
	}
	return s.known[channel], nil
}

// across returns the path from the lowest version of first to the highest version of last. The upper end is in the
// selection of last, so a path that ends early does not add it.
func (s selector) across(first, last Channel) (Selection, error) {
	low := s.known[first.Name]
	high := s.known[last.Name]
	path := Selection{Name: first.Name + " to " + last.Name, Path: true}
	if err := cmp.Or(low.need(first.Name, first.MinVersion), high.need(last.Name, last.MaxVersion)); err != nil {
		return path, err
	}
	path.Releases = []Release{low.releases[first.MinVersion]}
	before, err := channelsBefore(first.Name, last.Name)
	if err != nil {
		return path, err
	}
	for _, name := range before {
		g, err := s.graph(name)
		if err != nil || !path.extend(g, name, g.newest()) {
			return path, err
		}
	}
	path.extend(high, last.Name, last.MaxVersion)
	return path, nil
}

// channelsBefore returns the channels through which a cluster goes from first to last, without last. It returns none if
// last is not for a later minor version.
func channelsBefore(first, last string) (names []string, err error) {
	if first == last {
		return nil, nil
	}
	prefix, from, err := parseChannel(first)
	if err != nil {
		return nil, err
	}
	_, to, err := parseChannel(last)
	if err != nil || slices.Compare(from[:], to[:]) >= 0 {
		return nil, err
	}
	names = []string{first}
	for minor := from[1] + 1; from[0] == to[0] && minor < to[1]; minor++ {
		names = append(names, fmt.Sprintf("%s-%d.%d", prefix, from[0], minor))
	}
	return names, nil
}

// parseChannel splits a name such as stable-4.20 into its prefix, and its major and minor version.
func parseChannel(name string) (prefix string, version [2]uint8, err error) {
	at := strings.LastIndexByte(name, '-')
	if _, err := fmt.Sscanf(name[at+1:]+"\n", "%d.%d\n", &version[0], &version[1]); err != nil || at < 0 {
		return "", version, fmt.Errorf("%s: a path across channels needs names such as %s: make one bundle for each channel",
			name, exampleChannel)
	}
	return name[:at], version, nil
}
