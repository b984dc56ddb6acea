package results

import "skerry.dev/skerry/appliance/scans/scan"

// A Selection finds the packages that have certain findings, or that are selected as a whole. It reads each package
// once. It is not safe for concurrent use.
type Selection struct {
	search   *Search
	whole    func(*Hit) bool
	read     bitSet // packages
	selected map[uint32]*Selected
}

// Selected is a package of a [Selection]. Images share it, so the caller must not change it.
type Selected struct {
	Hits   []*Hit // the findings that have one of the IDs
	Whole  *Hit   // the package, if it is selected as a whole
	Counts Counts // of all its findings; only with Whole
}

// Select returns a selection of the findings with these IDs, and of the vulnerable packages for which whole reports
// true. whole may be nil.
func (s *Segment) Select(ids []string, whole func(*Hit) bool) *Selection {
	return &Selection{search: s.Findings(ids), whole: whole, selected: map[uint32]*Selected{}}
}

// In calls f for each selected package of an image.
func (s *Selection) In(e *Entry, f func(*Selected)) error {
	q := s.search
	for list := q.membersOf(e); len(list) >= wordSize && q.err == nil; list = list[wordSize:] {
		n := list.at(0)
		if !s.read.has(n) {
			s.readPackage(n)
		}
		if q.candidates.has(n) {
			f(s.selected[n])
		}
	}
	return q.err
}

func (s *Selection) readPackage(n uint32) {
	q := s.search
	s.read.add(n)

	var p Selected
	if q.candidates.has(n) {
		p.Hits = q.hitsOf(n)
	}
	if p.Whole, p.Counts = s.readWhole(n); p.Whole != nil {
		q.candidates.add(n)
	}
	if q.candidates.has(n) {
		s.selected[n] = new(p)
	}
}

// readWhole returns a package and its counts if it is selected as a whole, and otherwise nil.
func (s *Selection) readWhole(n uint32) (_ *Hit, c Counts) {
	if s.whole == nil {
		return nil, c
	}
	q := s.search
	row := q.row(packages, n)
	if row.at(packageFindings) == 0 {
		return nil, c
	}
	p := q.pkg(row)
	if !s.whole(&p) {
		return nil, c
	}

	for at := uint32(0); at < row.at(packageFindings) && q.err == nil; at++ {
		finding := q.row(findings, row.at(packageFirst)+at)
		fixedIn := q.strings(finding.at(findingText), finding.at(findingText+1), 1)[0]
		c.Add(min(scan.Severity(finding.at(findingSeverity)), scan.Critical), fixedIn != "", 1)
	}
	return &p, c
}
