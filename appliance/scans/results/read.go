package results

import (
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/scans/scan"
)

// A Hit is a package, or a finding in it.
type Hit struct {
	api.ScanFinding
	Level scan.Severity
}

// Named reports whether users look for the package by this name; see [scan.Named].
func (h *Hit) Named(name string) bool {
	return scan.Named(h.Package, h.Source, name) || h.assumed(name)
}

// Called is [Hit.Named] without the source, which also stands for other packages.
func (h *Hit) Called(name string) bool { return scan.Named(h.Package, "", name) || h.assumed(name) }

// OwnNames returns the names by which the package is [Hit.Called], after [scan.Fold].
func (h *Hit) OwnNames() (all []string) {
	names := scan.Names(h.Package, "")
	for _, name := range append(strings.Split(h.Assumed, scan.AssumedSeparator), names[:]...) {
		if name != "" {
			all = append(all, scan.Fold(name))
		}
	}
	return slices.Compact(all)
}

func (h *Hit) assumed(name string) bool {
	same := func(n string) bool { return scan.Fold(n) == scan.Fold(name) }
	return h.Assumed != "" && slices.ContainsFunc(strings.Split(h.Assumed, scan.AssumedSeparator), same)
}

// Describe returns the operating system, the gaps and the number of packages of an image.
func (s *Segment) Describe(e *Entry) (api.ScannedPlatform, error) {
	r := reader{Segment: s}
	text := r.strings(e.Text[0], e.Text[1], 2)
	p := api.ScannedPlatform{OS: text[0], FixedOnly: text[1] == "true", Packages: int(e.Assessed)}
	for gaps := text[2:]; len(gaps) >= 2; gaps = gaps[2:] {
		p.Gaps = append(p.Gaps, api.ScanGap{Reason: gaps[0], Message: gaps[1]})
	}
	return p, r.err
}

// Each calls f for the findings and the unassessed packages of an image, until f returns false.
func (s *Segment) Each(e *Entry, f func(Hit) bool) error {
	r := reader{Segment: s}
	list := r.fill(make(rowData, e.Members[1]*wordSize), members, e.Members[0])
	for i := range int(e.Members[1]) {
		row := r.row(packages, list.at(i))
		p := r.pkg(row)
		if p.Unassessed != "" && !f(p) {
			break
		}
		for n := range row.at(packageFindings) {
			if !f(r.finding(p, r.row(findings, row.at(packageFirst)+n))) || r.err != nil {
				return r.err
			}
		}
	}
	return r.err
}

func (r *reader) pkg(row rowData) (h Hit) {
	text := r.strings(row.at(packageText), row.at(packageText+1), 9)
	h.ScanPackage = api.ScanPackage{
		Package: text[0], Source: text[textSource], Version: text[2], Type: text[3], Path: text[4],
		Probable: text[5] == "true", Unassessed: text[6], Assumed: text[textAssumed], Owner: text[8],
	}
	return h
}

// finding adds a row of findings to its package.
func (r *reader) finding(h Hit, row rowData) Hit {
	text := r.strings(row.at(findingText), row.at(findingText+1), 2)
	place := r.row(vulnerabilities, row.at(findingVulnerability))
	about := r.strings(place.at(0), place.at(1), 3)
	h.Level = min(scan.Severity(row.at(findingSeverity)), scan.Critical)
	h.ScanFinding = api.ScanFinding{
		ScanPackage: h.ScanPackage, ID: about[0], Title: about[1], URL: about[2],
		Severity: [...]string{"unrated", "low", "medium", "high", "critical"}[h.Level],
		FixedIn:  text[0], Status: text[1], Aliases: text[2:],
	}
	return h
}
