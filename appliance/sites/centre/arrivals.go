package centre

import (
	"context"
	"fmt"
	"slices"
	"time"

	"skerry.dev/skerry/appliance/images/newest"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/meta"
)

// datesTimeout limits the reading of build dates for one repository. The next attempt continues where it has ended.
const datesTimeout = 10 * time.Second

// A tagOrderFunc sorts tags, the newest first. It gets the last written first. See [newest.Dates.Order].
type tagOrderFunc func(meta.RepoName, []newest.Tag) (ordered []newest.Tag, unordered map[meta.Tag]bool, err error)

// asWritten is the ordering of release 1.2.0, which takes each arrival for a push.
func asWritten(_ meta.RepoName, tags []newest.Tag) ([]newest.Tag, map[meta.Tag]bool, error) {
	return tags, nil, nil
}

// byAge returns the ordering of rollouts. It returns a stalledError if it cannot read a build date.
func (c *Centre) byAge(ctx context.Context) tagOrderFunc {
	return func(repo meta.RepoName, tags []newest.Tag) ([]newest.Tag, map[meta.Tag]bool, error) {
		ctx, cancel := context.WithTimeout(ctx, datesTimeout)
		defer cancel()
		ordered, unordered, err := c.dates.Order(ctx, repo, tags)
		if err != nil {
			c.retry.Store(true)
			err = degraded("%v; if this lasts, import that image again or delete its tag", err)
		}
		return ordered, unordered, err
	}
}

// allowRetry lets the next look read the build dates again if one was unreadable.
func (c *Centre) allowRetry() {
	if c.retry.Swap(false) {
		c.changing.Lock()
		defer c.changing.Unlock()
		c.resolver.index = 0
	}
}

// describeUpgrade describes a change that release 1.2.0 would not make to a revision that it has selected. It returns
// "" for other changes.
func (c *Centre) describeUpgrade(r *rollout, next []sites.Image) (string, error) {
	if r.history.ByAge || r.history.present() == "" || contentOf(next) == r.content {
		return "", nil
	}
	old, err := c.selection(r, asWritten)
	if err != nil || contentOf(old.images) == contentOf(next) {
		return "", err
	}
	return "since the upgrade, imported tags are ordered by number and build date, which changes " +
		describeChange(r.images, next), nil
}

// describeUnordered returns a warning if only the order of arrival has decided between a chosen tag and another one.
func (c *candidateTags) describeUnordered(chosen []sites.Image) string {
	if len(c.unordered) == 0 || len(chosen) >= len(c.good) {
		return ""
	}
	at := slices.IndexFunc(chosen, func(i sites.Image) bool { return c.unordered[i.Tag] })
	if at < 0 {
		return ""
	}
	return fmt.Sprintf("%s counts as newest only because it was imported last; no number or build date orders it, "+
		"so name the tags in spec.images", chosen[at])
}
