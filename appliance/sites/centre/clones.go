package centre

import (
	"slices"
	"time"

	"skerry.dev/skerry/appliance/api"
)

// An awaitedRun is a run of a site that another run has followed. After a restart, it never reports again.
type awaitedRun struct {
	id    string
	since time.Time
}

// followRuns takes over the runs of the contact before k, and notes the return of one, which reveals a copy.
//
// Among many copies, a run returns only after it has left the latest runs. So a few runs are awaited until they return
// or the timeout ends, and later runs do not displace them.
func (k *contact) followRuns(before *contact, timeout time.Duration) {
	k.Runs, k.awaited, k.twice = before.Runs, before.awaited, before.twice
	run := k.Report.Run
	if run == before.Report.Run {
		return
	}
	returned := slices.Contains(before.Runs, run)
	k.Runs = append([]string{before.Report.Run}, before.Runs[:min(len(before.Runs), runsKept-1)]...)
	k.awaited = nil
	for _, a := range before.awaited {
		if a.id == run {
			returned = true
		} else if time.Since(a.since) < timeout {
			k.awaited = append(k.awaited, a)
		}
	}
	if len(k.awaited) < runsKept && before.Written.IsZero() && k.Written.IsZero() { // disks can arrive in any order
		k.awaited = append(k.awaited, awaitedRun{before.Report.Run, k.heard})
	}
	if returned && run != "" {
		k.twice = k.heard
	}
}

// markSharedKeys sets [api.SiteStatus.SharedKeys] in the rows.
func (c *Centre) markSharedKeys(rows []api.SiteStatus, cache siteCache) {
	var all []*site
	for _, s := range cache.sites {
		all = append(all, s.value)
	}
	shared := c.sharedKeys(all)
	for i := range rows {
		rows[i].SharedKeys = shared[rows[i].Name]
	}
}

// sharedKeys returns the sites that have the CA of the centre or of another site.
func (c *Centre) sharedKeys(all []*site) map[string]bool {
	contacts := map[string]*contact{}
	byCA := map[string][]*contact{}
	c.mu.Lock()
	for _, s := range all {
		if k := c.memory.contact(s); k != nil && k.Report.OwnCA != "" {
			contacts[s.name] = k
			byCA[k.Report.OwnCA] = append(byCA[k.Report.OwnCA], k)
		}
	}
	c.mu.Unlock()
	if len(contacts) == 0 {
		return nil
	}
	shared, ofCentre := map[string]bool{}, c.Fingerprint()
	for name, k := range contacts {
		if k.Report.OwnCA == ofCentre || slices.ContainsFunc(byCA[k.Report.OwnCA], k.overlaps) {
			shared[name] = true
		}
	}
	return shared
}

// overlaps reports whether two sites have had their CAs at the same time. Otherwise they may be one registry, which has
// joined again under another name.
func (k *contact) overlaps(other *contact) bool {
	if k == other || k.caSince.IsZero() || other.caSince.IsZero() {
		return false
	}
	return k.Seen.After(other.caSince) && other.Seen.After(k.caSince)
}
