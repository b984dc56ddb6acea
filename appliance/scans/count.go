package scans

import (
	"cmp"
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
	repo meta.RepoName, segment *results.Segment, entry *results.Entry,
) (api.ScanCounts, error) {
	counts := entry.Counts
	if len(r.allowlist.byID)+len(r.allowlist.byPackage) == 0 {
		return scanCounts(counts, 0), nil
	}
	t, err := r.tallier.ofImage(repo, segment, entry)
	if err != nil {
		return api.ScanCounts{}, err
	}
	r.entryUse.addAll(&t.use)
	counts.AddAll(&t.ignored, -1)
	return scanCounts(counts, t.ignored.Total()), nil
}

// A judgedHit is the finding of a hit in the last repository that had it.
type judgedHit struct {
	repo    meta.RepoName
	finding *api.ScanFinding
}

// findingOf returns a hit with the reason why it is ignored. Images share the result.
func (r *reportBuilder) findingOf(repo meta.RepoName, h *results.Hit) *api.ScanFinding {
	if len(r.allowlist.all) == 0 {
		return &h.ScanFinding
	}
	last := r.judged[h]
	if last.repo == repo {
		return last.finding
	}
	f := cmp.Or(last.finding, &h.ScanFinding)
	if reason := r.allowlist.reason(repo, h, r.entryUse); reason != f.Ignored {
		f = new(*f)
		f.Ignored = reason
	}
	r.judged[h] = judgedHit{repo, f}
	return f
}

// countMatches counts the hits of a search. It adds those to the image that no other platform has added.
func (r *reportBuilder) countMatches(
	repo meta.RepoName, search *results.Search, entry *results.Entry, to *api.ScannedImage,
) (api.ScanCounts, error) {
	var counts results.Counts
	var ignored int32
	others := map[string][]*api.ScanFinding{} // by ID
	for _, f := range to.Matches {
		others[f.ID] = append(others[f.ID], f)
	}
	err := search.In(entry, func(h *results.Hit) {
		if r.ID != "" && !h.Named(r.Package) {
			return
		}
		f := r.findingOf(repo, h)
		if f.Ignored != "" {
			ignored++
		} else if f.ID != "" {
			counts.Add(h.Level, h.FixedIn != "", 1)
		}
		same := func(o *api.ScanFinding) bool { return o.ScanPackage == f.ScanPackage }
		switch {
		case slices.ContainsFunc(others[f.ID], same):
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
