package results

import (
	"cmp"
	"slices"
	"strings"
)

// A Search finds some findings or packages in the images of a segment. It is not safe for concurrent use.
type Search struct {
	reader
	wanted     func(*Hit) bool     // decides among equal hashes
	candidates bitSet              // packages
	findings   map[uint32][]uint32 // of each candidate; nil in a search for packages
	hits       map[uint32][]*Hit   // of the candidates that were read
	window     words               // a part of the table members
	start      int                 // of window, in bytes
}

// Findings returns a search for the findings that have one of these IDs.
func (s *Segment) Findings(names []string) *Search {
	q := &Search{reader: reader{Segment: s}, findings: map[uint32][]uint32{}, hits: map[uint32][]*Hit{}}
	if len(names) == 0 {
		return q
	}
	q.wanted = func(h *Hit) bool {
		return slices.ContainsFunc(names, func(id string) bool { return strings.EqualFold(id, h.ID) })
	}
	hashes := map[uint32]bool{}
	for _, id := range names {
		hashes[hash(id)] = true
	}
	for _, n := range q.find(ids, 1, hashes) {
		p := q.row(findings, n).at(findingPackage)
		q.candidates.add(p)
		q.findings[p] = append(q.findings[p], n)
	}
	return q
}

// Packages returns a search for the packages that are [Hit.Named] so. For group:artifact, it also finds the probable
// jars of that artifact, because their group is not certain.
func (s *Segment) Packages(name string) *Search {
	q := &Search{reader: reader{Segment: s}, hits: map[uint32][]*Hit{}}
	artifact := cmp.Or(name[strings.LastIndexByte(name, ':')+1:], name)
	q.wanted = func(h *Hit) bool { return h.Named(name) || h.Probable && h.Named(artifact) }
	for _, p := range q.find(packages, packageFirst, map[uint32]bool{hash(name): true, hash(artifact): true}) {
		q.candidates.add(p)
	}
	return q
}

// In calls f for each hit in an image. Images share their hits, so f must not change them.
func (q *Search) In(e *Entry, f func(*Hit)) error {
	if len(q.candidates) == 0 {
		return q.err
	}
	candidates := q.candidates
	for list := q.membersOf(e); len(list) >= wordSize; list = list[wordSize:] {
		if p := list.at(0); candidates.has(p) {
			for _, h := range q.hitsOf(p) {
				f(h)
			}
		}
	}
	return q.err
}

// membersOf returns the packages of an image. It reads ahead if the images come in the order of the file.
func (q *Search) membersOf(e *Entry) words {
	const ahead = 32 << 10
	start, size := int(e.Members[0])*wordSize, int(e.Members[1])*wordSize
	end := q.start + len(q.window)
	if start < q.start || start+size > end {
		length := size
		if start >= q.start && start <= end {
			length = min(size+ahead, int(q.sizes[members])-start)
		}
		q.start = start
		q.window = q.fill(slices.Grow(q.window[:0], length)[:length], members, e.Members[0])
	}
	return q.window[start-q.start:][:size]
}

func (q *Search) hitsOf(n uint32) []*Hit {
	hits, known := q.hits[n]
	if known {
		return hits
	}
	p := q.pkg(q.row(packages, n))
	if q.findings == nil {
		hits = []*Hit{new(p)}
	}
	for _, finding := range q.findings[n] {
		hits = append(hits, new(q.finding(p, q.row(findings, finding))))
	}
	q.hits[n] = slices.DeleteFunc(hits, func(h *Hit) bool { return !q.wanted(h) })
	return q.hits[n]
}
