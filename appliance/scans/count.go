package scans

import (
	"slices"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/scans/results"
	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/meta"
)

// matchesMax limits the packages that a search for a part of a name lists for each image.
const matchesMax = 25

// countAll subtracts the ignored findings from the stored counts.
func (r *reportBuilder) countAll(
	repo meta.RepoName, search *results.Search, entry *results.Entry,
) (api.ScanCounts, error) {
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

// countMatches counts the hits of a search. It adds those to the image that no other platform has added.
func (r *reportBuilder) countMatches(
	repo meta.RepoName, search *results.Search, entry *results.Entry, to *api.ScannedImage,
) (api.ScanCounts, error) {
	var counts results.Counts
	var ignored int32
	others := to.Matches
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
		switch {
		case slices.ContainsFunc(others, same):
		case r.Searched == api.SearchedPackage && len(to.Matches) == matchesMax:
			to.MoreMatches = true
		default:
			to.Matches = append(to.Matches, f)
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
