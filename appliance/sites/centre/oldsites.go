package centre

import (
	"cmp"
	"slices"

	"skerry.dev/skerry/appliance/api"
)

// A site before [api.OldestRelease] gets the same state as any other site, because it would delete the images that a
// state omits. The centre only names it (ADR 309).

// noteOldRelease adds a note to the row of a site that is too old. The note is the problem of a row without another.
func noteOldRelease(row *api.SiteStatus) {
	if !row.TooOld() {
		return
	}
	note := "the site runs " + row.Version + ", which this centre does not support; upgrade it to " +
		api.OldestRelease + " or later"
	row.Notes = append(slices.Clip(row.Notes), note)
	row.Problem = cmp.Or(row.Problem, note)
}

// oldSitesWarnings returns a warning if a site is too old, or if that is unknown.
func (c *Centre) oldSitesWarnings() []string {
	all, err := c.list()
	if err != nil {
		return []string{"cannot check the releases of the sites: " + err.Error()}
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	var names []string
	for name, s := range all.sites {
		last := c.memory.contact(s.value)
		if last != nil && (api.SiteStatus{Version: last.Report.Version}).TooOld() {
			names = append(names, name)
		}
	}

	if len(names) == 0 {
		return nil
	}
	slices.Sort(names)
	return []string{api.OldSitesWarning(names)}
}
