package console

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"slices"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/meta"
)

const (
	securityKey = "security"
	// worstMax is how many images each list of the summary has.
	worstMax = 10
)

// A securityPage shows the vulnerabilities of all images that the reader may pull. Unless scans are off or have failed,
// one of Matches, List and Summary is set.
type securityPage struct {
	Query   string
	Admin   bool
	Scan    *scanView // nil while scans are off
	Short   bool      // the query is too short for a search
	Matches *scanMatches
	List    *scanList
	Summary *scanSummary

	Denied     []deniedCard
	OnlyDenied bool // the page has no scan results
}

// Search returns the field for the search.
func (p securityPage) Search() searchField {
	return searchField{p.Query, "CVE or package, such as log4j"}
}

// Says returns what the page lists, as text.
func (p securityPage) Says() string {
	if p.Matches != nil {
		return p.Matches.Headline()
	}
	return "All images"
}

func (pr *pageRequest) securitySection(rest string) (err error) {
	if rest != "" {
		return meta.ErrNotFound
	}
	q := pr.r.URL.Query()
	p := securityPage{Query: pr.searchTerm(q.Get("q")), Admin: pr.viewer.Admin}
	var query api.ScanQuery
	if len(p.Query) >= api.ScanSearchMin {
		query.Search = p.Query
	}
	p.Short = p.Query != query.Search
	view := q.Get("view")
	p.OnlyDenied = view == deniedView
	if p.OnlyDenied {
		p.Denied, err = pr.deniedCards(deniedMax)
	} else {
		p.Scan = pr.scanAll(query)
	}
	if view == "" && query.Search == "" {
		p.Denied, err = pr.deniedCards(worstMax)
	}
	if err != nil {
		return err
	}
	switch {
	case p.Scan == nil || p.Scan.Error != "":
	case query.Search != "":
		p.Matches = &scanMatches{p.Scan, p.Query, pr.pageOfImages(p.Scan.Items)}
	case view == "affected":
		p.List = &scanList{"Images with findings", pr.pageOfImages(worstFirst(p.Scan.Items))}
	case view == "unchecked":
		p.List = &scanList{"Images that were not fully checked", pr.pageOfImages(unchecked(p.Scan.Items))}
	default:
		p.Summary = summarize(p.Scan.ScanReport)
	}
	return pr.show(http.StatusOK, "security.html", "Security", securityKey, p)
}

// scanAll runs a query of all images. It returns nil while scans are off.
func (pr *pageRequest) scanAll(q api.ScanQuery) *scanView {
	return pr.scanView(func(ctx context.Context) (api.ScanReport, error) { return pr.Scans.Scan(ctx, pr.viewer, q) })
}

// A scanList is a list of images with their counts.
type scanList struct {
	Title string
	scannedImages
}

// A scanSummary has the figures of all images.
type scanSummary struct {
	Severities []severityRow
	Ignored    int64
	Bar        bar
	Gaps       []gapRow
	Used, Rest scanList // the worst images
	Affected   int      // the images with findings
}

// A severityRow counts the findings of one severity, and the images that have one.
type severityRow struct {
	Label                            label
	Findings, Fixable, Images, InUse int64
}

// A gapRow counts the images that have one kind of gap.
type gapRow struct {
	Reason string
	Images int
}

// bySeverity returns counts in the order of their severity. Unrated findings follow the high ones.
func bySeverity(s api.Severities) [5]int32 {
	return [...]int32{s.Critical, s.High, s.Unrated, s.Medium, s.Low}
}

func summarize(r api.ScanReport) *scanSummary {
	s := &scanSummary{Bar: coverageBar(r.Images)}
	for _, severity := range []string{"critical", "high", "unrated", "medium", "low"} {
		s.Severities = append(s.Severities, severityRow{Label: severityLabel(severity)})
	}
	now := time.Now()
	for _, i := range r.Items {
		s.count(i, i.Use.MayBeInUse(now))
	}
	for _, reason := range slices.Sorted(maps.Keys(r.Images.Gaps)) {
		s.Gaps = append(s.Gaps, gapRow{reason, r.Images.Gaps[reason]})
	}
	s.Used.Title, s.Rest.Title = "Worst images in use", "Worst images without a known use"
	affected := worstFirst(r.Items)
	for _, i := range affected {
		list := &s.Rest
		if i.Use.MayBeInUse(now) {
			list = &s.Used
		}
		if len(list.Rows) < worstMax {
			list.Rows = append(list.Rows, scannedRow{i})
		}
	}
	s.Affected = len(affected)
	return s
}

func (s *scanSummary) count(i *api.ScannedImage, inUse bool) {
	s.Ignored += int64(i.Ignored)
	fixable := bySeverity(i.Fixable)
	for at, n := range bySeverity(i.Counts) {
		if n == 0 {
			continue
		}
		row := &s.Severities[at]
		row.Findings += int64(n)
		row.Fixable += int64(fixable[at])
		row.Images++
		if inUse {
			row.InUse++
		}
	}
}

func coverageBar(c api.ScanCoverage) bar {
	return newBar("", "Covered: "+c.String(), int64(c.Covered+c.Incomplete+c.Pending),
		barValue{"sk-own", int64(c.Covered)}, barValue{"sk-gone", int64(c.Incomplete)},
		barValue{"sk-other", int64(c.Pending)})
}

// worstFirst returns the images that have findings: those in use first, and then those with the most severe ones.
func worstFirst(all []*api.ScannedImage) []*api.ScannedImage {
	all = slices.DeleteFunc(slices.Clone(all), func(i *api.ScannedImage) bool { return i.Counts == api.Severities{} })
	now := time.Now()
	used := func(i *api.ScannedImage) api.UseLevel { return min(i.Use.Level(now), api.UsePulled) }
	slices.SortStableFunc(all, func(a, b *api.ScannedImage) int {
		countsA, countsB := bySeverity(a.Counts), bySeverity(b.Counts)
		return cmp.Or(cmp.Compare(used(b), used(a)), slices.Compare(countsB[:], countsA[:]))
	})
	return all
}

// unchecked returns the images that can have more findings than are known.
func unchecked(all []*api.ScannedImage) []*api.ScannedImage {
	return slices.DeleteFunc(slices.Clone(all), func(i *api.ScannedImage) bool {
		return i.Coverage == api.Covered && i.Unassessed == 0
	})
}
