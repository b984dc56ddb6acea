package cache

import (
	"context"
	"strings"

	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/meta"
)

// WarnAboutRule warns the user if a new tag rule applies to a cache. It names the first such cache.
func (c *Cache) WarnAboutRule(ctx context.Context, rule meta.TagRule) {
	for name := range c.Objects.Effective().Upstreams.All() {
		if matchesBelow(rule.Repositories, name+"/") {
			outcome.Warn(ctx, "the rule applies to cached repositories, such as those below "+name+
				"/: a protected tag no longer follows its upstream")
			return
		}
	}
}

// matchesBelow reports whether a pattern can match a name that continues prefix.
func matchesBelow(pattern, prefix string) bool {
	head, _, star := strings.Cut(pattern, "*")
	n := min(len(head), len(prefix))
	return (star || len(head) > n) && meta.MatchGlob(head[:n], prefix[:n])
}
