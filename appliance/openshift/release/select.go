package release

import (
	"cmp"
	"fmt"
	"slices"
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
	across, err := s.pathAcross(channels)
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
		return g.selectPath(c.Name, c.MinVersion, c.MaxVersion), nil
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

// selectPath selects a shortest path between two versions of g. If there is none, it selects only the lower end.
func (g *Graph) selectPath(name, from, to string) Selection {
	way, risks, found := g.Path(from, to)
	s := Selection{Name: name, Path: true, Releases: append([]Release{g.releases[from]}, way...), Risks: risks}
	if !found {
		s.Hole = fmt.Sprintf("no updates lead from %s to %s", from, to)
	}
	return s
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

// pathAcross returns the path from the lowest to the highest version of the channels, which must have both versions.
func (s selector) pathAcross(channels []Channel) (Selection, error) {
	first := slices.MinFunc(channels, func(a, b Channel) int { return compare(a.MinVersion, b.MinVersion) })
	last := slices.MaxFunc(channels, func(a, b Channel) int { return compare(a.MaxVersion, b.MaxVersion) })
	from, to := first.MinVersion, last.MaxVersion
	if err := cmp.Or(s.known[first.Name].need(first.Name, from), s.known[last.Name].need(last.Name, to)); err != nil {
		return Selection{}, err
	}
	var names []string
	for _, c := range channels {
		names = append(names, c.Name)
	}
	g, err := Join(names, from, to, s.graph)
	if err != nil {
		return Selection{}, err
	}
	return g.selectPath(first.Name+" to "+last.Name, from, to), nil
}
