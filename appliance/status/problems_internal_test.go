package status

import (
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api/problem"
)

func TestAProblemIsListedOnce(t *testing.T) {
	own := func(r problem.Reason) problem.Problem { return r.New("x") }
	on := func(node string, r problem.Reason) problem.Problem { return r.New("x").On(node) }
	for want, all := range map[string][]problem.Problem{
		"NoQuorum":                    {own(problem.NoQuorum), own(problem.WritesRefused)},
		"n2DiskMissing WritesRefused": {on("n2", problem.DiskMissing), own(problem.WritesRefused)},
		"n2DiskMissing":               {on("n2", problem.DiskMissing), on("n2", problem.DiskMissing)},
		"n2DiskMissing n3DiskFailed": {
			on("n2", problem.DiskMissing), on("n3", problem.DiskMissing), on("n3", problem.DiskFailed),
		},
		"NodesAway": {own(problem.NodesAway), own(problem.NodeUnreachable)},
	} {
		var got []string
		for _, p := range once(all) {
			got = append(got, p.Node+string(p.Reason))
		}
		if strings.Join(got, " ") != want {
			t.Errorf("got %v, want %s", got, want)
		}
	}
}
