package imageset_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/airgap/imageset"
	"skerry.dev/skerry/appliance/openshift/release"
)

// A randomService is an update service with generated graphs.
type randomService struct {
	graphs  map[string]release.Answer
	updates []release.Edge // of all channels
}

// addChannel adds a channel with four releases of a minor version, and some of the minor version before it.
func (s *randomService) addChannel(random *rand.Rand, name, before, minor string) {
	g := release.Answer{Conditional: make([]release.Conditional, 1)}
	for _, m := range []string{before, minor} {
		for patch := range 4 {
			if v := fmt.Sprint(m, ".", patch); m == minor || random.IntN(4) > 0 {
				g.Nodes = append(g.Nodes, release.Node{Version: v, Payload: "r.test/ocp@" + digest.FromString(v).String()})
			}
		}
	}
	for to := range g.Nodes {
		for from := range to {
			e := release.Edge{From: g.Nodes[from].Version, To: g.Nodes[to].Version}
			switch random.IntN(8) {
			case 0, 1:
				g.Edges = append(g.Edges, [2]int{from, to})
			case 2:
				g.Conditional[0].Edges = append(g.Conditional[0].Edges, e)
			default:
				continue
			}
			s.updates = append(s.updates, e)
		}
	}
	s.graphs[name] = g
}

func (s *randomService) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	err := json.NewEncoder(w).Encode(s.graphs[r.URL.Query().Get("channel")]) // invalid for an unknown channel
	return w.Result(), err
}

// connects is the model. It reports whether updates lead from one version to another through available releases.
func (s *randomService) connects(from, to string, available func(string) bool) bool {
	reached := map[string]bool{from: available(from)}
	for changed := true; changed; {
		changed = false
		for _, e := range s.updates {
			if reached[e.From] && !reached[e.To] && available(e.To) {
				reached[e.To], changed = true, true
			}
		}
	}
	return reached[to]
}

// Anything in Lacking makes bundle create exit with 3.
func TestABundleHasACompletePathOrLacksIt(t *testing.T) {
	minors := []string{"4.17", "4.18", "4.19", "4.20", "4.21", "5.0"}
	outcomes := map[bool]int{}
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 0))
		service := &randomService{graphs: map[string]release.Answer{}}
		kinds, last := []string{"stable", "stable"}, 2+random.IntN(4)
		if last%2 == 1 && random.IntN(2) == 0 {
			kinds[1] = "eus"
		}
		var channels, ends []string
		for i := 1; i <= last; i++ {
			name := kinds[i%2] + "-" + minors[i]
			service.addChannel(random, name, minors[i-1], minors[i])
			if i == 1 || i == last {
				version := fmt.Sprint(minors[i], ".", random.IntN(4))
				ends = append(ends, version)
				channels = append(channels, fmt.Sprintf("{name: %s, minVersion: %s, maxVersion: %[2]s}", name, version))
			}
		}
		if random.IntN(2) == 0 {
			slices.Reverse(channels)
		}
		got := releasesOf(t, "channels: ["+strings.Join(channels, ",")+"]", imageset.Updates{
			URL: "https://v.test/graph", Chosen: random.IntN(2) == 0, HTTP: &http.Client{Transport: service},
		})
		exists := service.connects(ends[0], ends[1], func(string) bool { return true })
		carried := service.connects(ends[0], ends[1], func(v string) bool { return strings.Contains(got, "ocp:"+v+"-") })
		if carried != exists || strings.Contains(got, "lack:") == exists {
			t.Fatalf("seed %d: %v: a path exists: %t, the bundle has one: %t\n%s", seed, channels, exists, carried, got)
		}
		outcomes[exists]++
	}
	if min(outcomes[true], outcomes[false]) < 50 {
		t.Errorf("the graphs are too similar: %v", outcomes)
	}
}
