package catalog

import (
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/meta"
)

// uncounted reports whether the registry has not begun to store pulls. It also does so if the metadata cannot be read,
// because "never pulled" would be a reason to delete an image.
func (c *Catalog) uncounted() bool {
	since, err := c.Meta.PullsCounted()
	return err != nil || since.IsZero()
}

// idleTest returns the test for items of a list of what was neither pushed nor pulled for some time. If the registry
// has not counted pulls for so long, no item passes.
func idleTest(db *meta.DB, f api.Filter) (func(pushed time.Time, p meta.Pulls) bool, error) {
	if f.Idle.IsZero() {
		return func(time.Time, meta.Pulls) bool { return true }, nil
	}
	since, err := db.PullsCounted()
	known := !since.IsZero() && since.Before(f.Idle)
	return func(pushed time.Time, p meta.Pulls) bool {
		return known && pushed.Before(f.Idle) && p.Last.Before(f.Idle)
	}, err
}
