package resource_test

import (
	"math/rand/v2"
	"path"
	"slices"
	"testing"

	"skerry.dev/skerry/kube/resource"
)

func TestACoveredRuleMatchesNoTagOfItsOwn(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	parts := []string{"a", "b", "*", "*", "?", "[ab]", "[^a]"}
	rule := func() resource.RetentionRule {
		var pattern string
		for range 1 + random.IntN(3) {
			pattern += parts[random.IntN(len(parts))]
		}
		return resource.RetentionRule{Repos: []string{"*"}, Filter: resource.TagFilter{Tags: []string{pattern}}}
	}

	tags := []string{"a", "b", "c"}
	for i := 0; len(tags[i]) < 4; i++ {
		tags = append(tags, tags[i]+"a", tags[i]+"b", tags[i]+"c")
	}

	covered := 0
	for range 5000 {
		earlier, later := rule(), rule()
		if !later.CoveredBy(earlier) {
			continue
		}

		covered++
		isOwn := func(tag string) bool {
			byEarlier, _ := path.Match(earlier.Filter.Tags[0], tag)
			byLater, _ := path.Match(later.Filter.Tags[0], tag)
			return byLater && !byEarlier
		}
		if at := slices.IndexFunc(tags, isOwn); at >= 0 {
			t.Fatalf("%v counts as covered by %v, but decides about %s", later.Filter, earlier.Filter, tags[at])
		}
	}
	if covered < 500 {
		t.Errorf("only %d rules count as covered", covered)
	}
}
