package node_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
)

// Several administrators protect tags at the same time, through different nodes. No rule is lost.
// A request waits only 10 seconds for its turn, so no other test runs beside this one.
func TestRulesForTagsAreChangedOneAfterAnother(t *testing.T) {
	faketime.Parallel(t)
	nodes, client, password := startThree(t)
	var all []meta.TagRule
	var g errgroup.Group
	for i := range 12 {
		rule := meta.TagRule{Repositories: fmt.Sprintf("team/%02d", i), Tags: "v*"}
		all = append(all, rule)
		c := api.Client{HTTP: client, Base: "https://" + nodes[i%3].Addr().String(), User: "admin", Password: password}
		g.Go(func() error {
			return c.ChangeTagRules(t.Context(), func(rules []meta.TagRule) ([]meta.TagRule, error) {
				return append(rules, rule), nil
			})
		})
	}
	if err := g.Wait(); err != nil {
		t.Fatal(err)
	}
	c := api.Client{HTTP: client, Base: "https://" + nodes[0].Addr().String(), User: "admin", Password: password}
	if err := c.ChangeTagRules(t.Context(), func(rules []meta.TagRule) ([]meta.TagRule, error) {
		slices.SortFunc(rules, func(a, b meta.TagRule) int { return strings.Compare(a.Repositories, b.Repositories) })
		if !slices.Equal(rules, all) {
			t.Errorf("the rules are %v", rules)
		}
		return rules, nil
	}); err != nil {
		t.Error(err)
	}
}
