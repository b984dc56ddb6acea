package release

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/mod/semver"
)

// A Release is a node of an update graph.
type Release struct {
	Version string `json:"version"`
	Payload string `json:"payload"` // the release image, as the service names it; not checked
}

// A Risk is a known problem of an update.
type Risk struct {
	Name     string `json:"name"`
	URL      string `json:"url"`
	From, To string `json:"-"` // the versions of the update
}

// A Graph has the releases of one channel for one architecture, and the updates between them.
type Graph struct {
	versions []string // oldest first
	releases map[string]Release
	updates  map[string][]update // by the version at which they begin; the newest target first
}

type update struct {
	to          string
	conditional bool
	risks       []Risk
}

// answer is the JSON of an update service.
type answer struct {
	Nodes       []Release `json:"nodes"`
	Edges       [][]int   `json:"edges"`
	Conditional []struct {
		Edges []struct{ From, To string } `json:"edges"`
		Risks []Risk                      `json:"risks"`
	} `json:"conditionalEdges"`
}

// ParseGraph parses the answer of an update service. Services answer for an unknown channel with an empty graph, which
// is no error here.
func ParseGraph(text []byte) (*Graph, error) {
	var a answer
	if err := json.Unmarshal(text, &a); err != nil {
		return nil, err
	}
	if a.Nodes == nil {
		return nil, errors.New("it has no list of nodes")
	}
	g := &Graph{releases: map[string]Release{}, updates: map[string][]update{}}
	for _, r := range a.Nodes {
		if err := checkVersion(r.Version); err != nil {
			return nil, err
		}
		if g.has(r.Version) {
			return nil, fmt.Errorf("it has the version %s twice", r.Version)
		}
		g.versions = append(g.versions, r.Version)
		g.releases[r.Version] = r
	}
	slices.SortFunc(g.versions, compare)
	return g, g.connect(a)
}

// connect adds the updates of an answer. It ignores conditional updates to versions of other channels.
func (g *Graph) connect(a answer) error {
	for i, e := range a.Edges {
		if len(e) != 2 || min(e[0], e[1]) < 0 || max(e[0], e[1]) >= len(a.Nodes) {
			return fmt.Errorf("edges[%d] does not connect two of its %d nodes", i, len(a.Nodes))
		}
		from := a.Nodes[e[0]].Version
		g.updates[from] = append(g.updates[from], update{to: a.Nodes[e[1]].Version})
	}
	for _, c := range a.Conditional {
		for _, e := range c.Edges {
			if g.has(e.To) {
				g.updates[e.From] = append(g.updates[e.From], update{e.To, true, c.Risks})
			}
		}
	}
	g.order()
	return nil
}

// order puts the newest target of each version first.
func (g *Graph) order() {
	for _, next := range g.updates {
		slices.SortStableFunc(next, func(a, b update) int { return compare(b.to, a.to) })
	}
}

func (g *Graph) has(version string) bool {
	_, is := g.releases[version]
	return is
}

// newest returns the highest version, or "" if the graph is empty.
func (g *Graph) newest() string {
	if len(g.versions) == 0 {
		return ""
	}
	return g.versions[len(g.versions)-1]
}

// between returns the releases from low to high, both included.
func (g *Graph) between(low, high string) (all []Release) {
	for _, v := range g.versions {
		if compare(low, v) <= 0 && compare(v, high) <= 0 {
			all = append(all, g.releases[v])
		}
	}
	return all
}

// Path returns the releases after from on a shortest way to the version to. It uses conditional updates only if there
// is no way without them, and then returns their risks.
func (g *Graph) Path(from, to string) (way []Release, risks []Risk, found bool) {
	steps := g.search(from, false)
	if _, found = steps[to]; !found {
		steps = g.search(from, true)
	}
	if _, found = steps[to]; !found {
		return nil, nil, false
	}
	for v := to; v != from; v = steps[v].from {
		way = append(way, g.releases[v])
		for _, r := range slices.Backward(steps[v].risks) {
			r.From, r.To = steps[v].from, v
			risks = append(risks, r)
		}
	}
	slices.Reverse(way)
	slices.Reverse(risks)
	return way, risks, true
}

// A pathStep is the update by which a search first reached a version.
type pathStep struct {
	from  string
	risks []Risk
}

// search returns the step to each version that a cluster can reach from start. The search is breadth-first.
func (g *Graph) search(start string, conditional bool) map[string]pathStep {
	steps := map[string]pathStep{start: {}}
	for queue := []string{start}; len(queue) > 0; queue = queue[1:] {
		for _, u := range g.updates[queue[0]] {
			if _, seen := steps[u.to]; !seen && (conditional || !u.conditional) {
				steps[u.to] = pathStep{queue[0], u.risks}
				queue = append(queue, u.to)
			}
		}
	}
	return steps
}

// versionBytesMax leaves room for the architecture in a tag, which may have 128 bytes.
const versionBytesMax = 100

func checkVersion(text string) error {
	short, _, _ := strings.Cut(text, "+")
	if len(text) > versionBytesMax || semver.Canonical("v"+text) != "v"+short {
		return fmt.Errorf("%.100q is not a version: expected three numbers, such as 4.20.3", text)
	}
	return nil
}

func compare(a, b string) int { return semver.Compare("v"+a, "v"+b) }
