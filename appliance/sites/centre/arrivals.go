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

// orderByAge is [newest.Dates.Order]. It returns a stalledError if reading the build dates takes too long.
func (c *Centre) orderByAge(ctx context.Context, repo meta.RepoName, tags []newest.Tag) (newest.Order, error) {
	ctx, cancel := context.WithTimeout(ctx, datesTimeout)
	defer cancel()
	order, err := c.dates.Order(ctx, repo, tags)
	if err != nil {
		err = c.stallForDate(err)
	}
	return order, err
}

// stallForDate returns the stalledError for an unreadable build date, and requests another attempt.
func (c *Centre) stallForDate(err error) error {
	c.retry.Store(true)
	return degraded("%v; if this lasts, import that image again or delete its tag", err)
}

// allowRetry lets the next look read the build dates again if one was unreadable.
func (c *Centre) allowRetry() {
	if c.retry.Swap(false) {
		c.changing.Lock()
		defer c.changing.Unlock()
		c.resolver.index = 0
	}
}

// describeUpgrade describes the first change to a stored revision without ByBuildDate, if the order of imported tags
// may be its cause. Such a change must wait for a user, because sites delete what leaves. It returns "" otherwise.
func (r *rollout) describeUpgrade(s selectedImages, next []sites.Image) string {
	if r.history.ByBuildDate || !s.byArrivals || r.history.present() == "" || contentOf(next) == r.content {
		return ""
	}
	return "since the upgrade, imported tags count as pushed at their build date; the selection changes " +
		describeChange(r.images, next)
}

// fromLastArrival returns the last arrived tag, and all that were written before it. Later pushes rank first in every
// release. tags must have the last written first.
func fromLastArrival(tags []newest.Tag) []newest.Tag {
	if at := slices.IndexFunc(tags, newest.Tag.Arrived); at >= 0 && len(tags) > 1 {
		return tags[at:]
	}
	return nil
}

// noteArrivals records in s how the order of imported tags has affected a choice. It returns an error if the choice
// depends on an unreadable build date.
func (c *candidateTags) noteArrivals(s *selectedImages, choice []sites.Image) error {
	if len(c.reordered) == 0 {
		return nil
	}
	chosen := make(map[meta.Tag]bool, len(c.good))
	for _, i := range c.good {
		chosen[i.Tag] = false
	}
	for _, i := range choice {
		chosen[i.Tag] = true
	}
	s.byArrivals = s.byArrivals || slices.ContainsFunc(c.reordered, func(t newest.Tag) bool { return chosen[t.Name] })
	if tag, other := c.order.Doubt(chosen); tag != "" && s.warning == "" {
		s.warning = fmt.Sprintf("%s:%s is selected, but %s may be newer; numbers and build dates do not clearly order "+
			"them, so name the tags in spec.images", choice[0].Repository, tag, other)
	}
	return c.order.Unreadable(chosen)
}
