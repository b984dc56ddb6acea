package scans

import (
	"maps"
	"slices"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/scans/results"
	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// An allowlist has the entries in force, by the ID of the vulnerability.
type allowlist map[string][]resource.ScanIgnore

func newAllowlist(all []resource.ScanIgnore, now time.Time, resolve func(string) ([]string, error)) (allowlist, error) {
	l := allowlist{}
	for _, entry := range all {
		if entry.Expired(now) {
			continue
		}
		ids, err := resolve(entry.ID)
		if err != nil {
			return nil, err
		}
		for _, id := range ids {
			l[id] = append(l[id], entry)
		}
	}
	return l, nil
}

func (l allowlist) ids() []string { return slices.Collect(maps.Keys(l)) }

// reason returns why a finding is ignored, or "".
func (l allowlist) reason(repo meta.RepoName, h *results.Hit) string {
	for _, entry := range l[h.ID] {
		if entry.Covers(repo) && h.Named(entry.Package) {
			return entry.Reason
		}
	}
	return ""
}

// countAll subtracts the ignored findings from the stored counts.
func (r *report) countAll(repo meta.RepoName, search *results.Search, entry *results.Entry) (api.ScanCounts, error) {
	counts := entry.Counts
	var ignored int32
	err := search.In(entry, func(h *results.Hit) {
		if r.allowlist.reason(repo, h) != "" {
			counts.Add(h.Level, h.FixedIn != "", -1)
			ignored++
		}
	})
	return scanCounts(counts, ignored), err
}

// countMatches counts the hits of a search. It adds those to matches that no other platform has added.
func (r *report) countMatches(
	repo meta.RepoName, search *results.Search, entry *results.Entry, matches *[]*api.ScanFinding,
) (api.ScanCounts, error) {
	var counts results.Counts
	var ignored int32
	others := *matches
	err := search.In(entry, func(h *results.Hit) {
		if r.ID != "" && !h.Named(r.Package) {
			return
		}
		f := &h.ScanFinding
		if reason := r.allowlist.reason(repo, h); reason != "" {
			f = new(*f) // other images share the hit
			f.Ignored = reason
			ignored++
		} else if f.ID != "" {
			counts.Add(h.Level, h.FixedIn != "", 1)
		}
		same := func(o *api.ScanFinding) bool { return o.ID == f.ID && o.ScanPackage == f.ScanPackage }
		if !slices.ContainsFunc(others, same) {
			*matches = append(*matches, f)
		}
	})
	return scanCounts(counts, ignored), err
}

func scanCounts(c results.Counts, ignored int32) api.ScanCounts {
	return api.ScanCounts{Counts: severities(c.All), Fixable: severities(c.Fixable), Ignored: ignored}
}

func severities(n [scan.Critical + 1]int32) api.Severities {
	return api.Severities{
		Critical: n[scan.Critical], High: n[scan.High], Medium: n[scan.Medium], Low: n[scan.Low], Unrated: n[scan.Unrated],
	}
}

func larger(a, b api.Severities) api.Severities {
	return api.Severities{
		Critical: max(a.Critical, b.Critical), High: max(a.High, b.High), Medium: max(a.Medium, b.Medium),
		Low: max(a.Low, b.Low), Unrated: max(a.Unrated, b.Unrated),
	}
}
