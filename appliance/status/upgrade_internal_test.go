package status

import (
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/meta"
)

func TestUpgradeStepsAreNamedOnlyWhereTheyApply(t *testing.T) {
	nodes := []meta.Node{
		{Server: "a", Name: "a", Version: "1.2.0", Level: 12},
		{Server: "b", Name: "b", Level: meta.Level},
		{Server: "c", Name: "c", Level: 12, State: meta.NodeGone},
	}
	for name, c := range map[string]struct {
		got  []problem.Problem
		want string
	}{
		"older peer":     {olderNodes(nodes, "b"), "Upgrade a (1.2.0)."},
		"own old record": {olderNodes(nodes, "a"), ""},
		"no locks":       {lockedRepositories(nil), ""},
		"many locks":     {lockedRepositories(strings.Fields("a b c d e f g")), "d, e and 2 more"},
	} {
		if len(c.got) != min(len(c.want), 1) || c.want != "" && !strings.Contains(c.got[0].Text, c.want) {
			t.Errorf("%s: got %+v, want %q", name, c.got, c.want)
		}
	}
}
