package gc

import (
	"testing"
	"time"

	"skerry.dev/skerry/meta"
)

func TestOnlyARecentForecastOfALargeRegistryIsReused(t *testing.T) {
	large := forecastBasis{at: time.Now(), contents: meta.Stats{Tags: 20_000, Manifests: 100}}
	for name, c := range map[string]struct {
		change func(*forecastBasis)
		holds  bool
	}{
		"a push":          {func(b *forecastBasis) { b.contents.Manifests, b.contents.AppliedIndex = 101, 3 }, true},
		"many changes":    {func(b *forecastBasis) { b.contents.AppliedIndex += 2000 }, false},
		"a deletion":      {func(b *forecastBasis) { b.contents.Manifests-- }, false},
		"an hour":         {func(b *forecastBasis) { b.at = b.at.Add(time.Hour) }, false},
		"other rules":     {func(b *forecastBasis) { b.rules++ }, false},
		"a manual run":    {func(b *forecastBasis) { b.last = b.at }, false},
		"a scheduled run": {func(b *forecastBasis) { b.next = b.at }, false},
	} {
		now := large
		if c.change(&now); large.holds(now) != c.holds {
			t.Errorf("after %s: reused is %t", name, !c.holds)
		}
	}
	if small := (forecastBasis{contents: meta.Stats{Tags: 1000}}); small.holds(small) {
		t.Error("the forecast of a small registry is reused")
	}
}
