package release

import (
	"maps"
	"regexp"
	"slices"
	"strings"
)

// Multi is the architecture of releases that have images for several architectures.
const Multi = "multi"

// A Node is a release with the facts from its image.
type Node struct {
	Version  string            `json:"version"`
	Payload  string            `json:"payload"` // the release image, by digest
	Metadata map[string]string `json:"metadata"`
	Previous []string          `json:"-"` // the versions from which a cluster can update to the release
	Ready    bool              `json:"-"` // updates may lead to the release
}

// A Query is the question of a cluster to an update service.
type Query struct {
	Channel, Architecture string
	Version               string // of the cluster; may be empty
}

// An Answer is an update graph in the JSON form of an update service.
type Answer struct {
	Version     int           `json:"version"`
	Nodes       []Node        `json:"nodes"`
	Edges       [][2]int      `json:"edges"` // indexes of Nodes
	Conditional []Conditional `json:"conditionalEdges"`
}

// A Conditional has the updates that share their risks.
type Conditional struct {
	Edges []Edge     `json:"edges"`
	Risks []FullRisk `json:"risks"`
}

// An Edge is an update from one version to another.
type Edge struct {
	From string `json:"from"`
	To   string `json:"to"`
}

// CheckVersion returns an error unless text is a version such as 4.20.3 or 4.21.0-rc.1.
func CheckVersion(text string) error { return checkVersion(text) }

// Answer computes the graph for a query. All releases must have the architecture of the query. Of several releases with
// one version, it takes the first that is ready, or else the first.
//
// If d is nil, each release is in the channel, and no update is blocked. Clusters must never get such a graph.
func (d *Data) Answer(q Query, releases []Node) Answer {
	a := Answer{Version: 1, Nodes: d.nodes(q, releases), Edges: [][2]int{}, Conditional: []Conditional{}}
	e := edgeBuilder{
		Answer: &a, architecture: "+" + q.Architecture, index: map[string]int{}, groups: map[string]int{},
		matches: map[*regexp.Regexp][]bool{},
	}
	for i, n := range a.Nodes {
		// The vendor holds updates back by leaving their lower ends out of a channel.
		if d == nil || d.Has(q.Channel, q.Architecture, n.Version) {
			e.index[n.Version] = i
		}
	}
	if d == nil {
		d = &Data{}
	}
	for to, n := range a.Nodes {
		if !n.Ready {
			continue
		}
		qualified := n.Version + e.architecture
		blocks := slices.Concat(d.blocks[n.Version], d.blocks[qualified])
		for _, from := range e.indexes(n.Previous, d.added[n.Version], d.added[qualified]) {
			if from != to {
				e.add(from, to, blocks)
			}
		}
	}
	return a
}

// nodes returns the releases of the channel and the version that asks, oldest first.
func (d *Data) nodes(q Query, releases []Node) []Node {
	asks, _, _ := strings.Cut(q.Version, "+")
	chosen := map[string]Node{}
	for _, n := range releases {
		member := d == nil || d.Has(q.Channel, q.Architecture, n.Version)
		if other, is := chosen[n.Version]; checkVersion(n.Version) != nil || !member && n.Version != asks ||
			is && (other.Ready || !n.Ready) {
			continue
		}
		// A cluster that changes to multi takes its own node as the update, without an edge.
		if n.Version == asks && q.Architecture == Multi && !n.Ready {
			continue
		}
		n.Metadata = d.metadata(q, n)
		n.Ready = n.Ready && member
		chosen[n.Version] = n
	}
	if _, is := chosen[asks]; !is && checkVersion(asks) == nil {
		chosen[asks] = Node{Version: asks, Metadata: map[string]string{}}
	}
	all := slices.AppendSeq(make([]Node, 0, len(chosen)), maps.Values(chosen))
	slices.SortFunc(all, func(a, b Node) int { return compare(a.Version, b.Version) })
	return all
}

// metadata returns the metadata of a release, with the keys that an update service adds.
func (d *Data) metadata(q Query, n Node) map[string]string {
	all := map[string]string{}
	for key, value := range n.Metadata {
		if !strings.HasPrefix(key, keyPrefix) {
			all[key] = value
		}
	}
	if _, digest, is := strings.Cut(n.Payload, "@"); is {
		all[manifestKey] = digest
	}
	if q.Architecture == Multi {
		all["release.openshift.io/architecture"] = Multi
	}
	if d != nil {
		if channels := d.Channels(q.Architecture, n.Version); len(channels) > 0 { // a cluster refuses an empty list
			all[channelsKey] = strings.Join(channels, ",")
		}
	}
	return all
}

// edgeBuilder adds the updates to an Answer.
type edgeBuilder struct {
	*Answer
	architecture string                    // begins with +
	index        map[string]int            // of the Nodes that are in the channel, by version
	groups       map[string]int            // index of Conditional, by the files of the risks
	matches      map[*regexp.Regexp][]bool // for each node
}

// indexes returns the nodes that have one of the versions, sorted.
func (e *edgeBuilder) indexes(lists ...[]string) (all []int) {
	for _, versions := range lists {
		for _, v := range versions {
			if i, is := e.index[strings.TrimSuffix(v, e.architecture)]; is {
				all = append(all, i)
			}
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// add adds one update, unless a block forbids it. An update with risks is in exactly one Conditional, because a cluster
// drops a target that is named twice.
func (e *edgeBuilder) add(from, to int, blocks []*blockedEdge) {
	var risky []*blockedEdge
	var key []byte
	for _, b := range blocks {
		if !e.match(b.from)[from] {
			continue
		}
		if b.risk == nil {
			return
		}
		risky = append(risky, b)
		key = append(append(key, b.file...), 0)
	}
	if len(risky) == 0 {
		e.Edges = append(e.Edges, [2]int{from, to})
		return
	}
	at, is := e.groups[string(key)]
	if !is {
		var c Conditional
		for _, b := range risky {
			c.Risks = append(c.Risks, *b.risk)
		}
		at = len(e.Conditional)
		e.Conditional = append(e.Conditional, c)
		e.groups[string(key)] = at
	}
	e.Conditional[at].Edges = append(e.Conditional[at].Edges, Edge{e.Nodes[from].Version, e.Nodes[to].Version})
}

// match reports for each node whether an expression matches it.
func (e *edgeBuilder) match(from *regexp.Regexp) []bool {
	all, is := e.matches[from]
	if !is {
		for _, n := range e.Nodes {
			all = append(all, from.MatchString(n.Version+e.architecture))
		}
		e.matches[from] = all
	}
	return all
}

// Graph returns the graph that [ParseGraph] would read from the answer.
func (a Answer) Graph() *Graph {
	g := &Graph{releases: map[string]Release{}, updates: map[string][]update{}}
	for _, n := range a.Nodes {
		g.versions = append(g.versions, n.Version)
		g.releases[n.Version] = Release{n.Version, n.Payload}
	}
	for _, e := range a.Edges {
		from := a.Nodes[e[0]].Version
		g.updates[from] = append(g.updates[from], update{to: a.Nodes[e[1]].Version})
	}
	for _, c := range a.Conditional {
		var risks []Risk
		for _, r := range c.Risks {
			risks = append(risks, Risk{Name: r.Name, URL: r.URL})
		}
		for _, e := range c.Edges {
			g.updates[e.From] = append(g.updates[e.From], update{e.To, true, risks})
		}
	}
	g.order()
	return g
}
