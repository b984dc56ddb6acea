package results

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"fmt"
	"io"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/scans/scan"
)

// A Search finds some findings or packages in the images of a segment. It is not safe for concurrent use.
type Search struct {
	reader
	wanted     func(*Hit) bool     // decides among equal hashes
	candidates bitSet              // packages
	findings   map[uint32][]uint32 // of each candidate; nil in a search for packages
	hits       map[uint32][]*Hit   // of the candidates that were read
	window     rowData             // a part of the table members
	start      int                 // of window, in bytes
}

// Findings returns a search for the findings that have one of these IDs.
func (s *Segment) Findings(names []string) *Search {
	q := &Search{Segment: s, findings: map[uint32][]uint32{}, hits: map[uint32][]*Hit{}}
	q.blocks = new(blockCache)
	if len(names) == 0 {
		return q
	}
	hashes, upper := map[uint32]bool{}, map[string]bool{}
	for _, id := range names {
		hashes[hash(id)], upper[strings.ToUpper(id)] = true, true
	}
	q.wanted = func(h *Hit) bool { return upper[strings.ToUpper(h.ID)] }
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
	q := &Search{Segment: s, hits: map[uint32][]*Hit{}}
	artifact := cmp.Or(name[strings.LastIndexByte(name, ':')+1:], name)
	q.wanted = func(h *Hit) bool { return h.Named(name) || h.Probable && h.Named(artifact) }
	for _, p := range q.find(packages, packageFirst, map[uint32]bool{hash(name): true, hash(artifact): true}) {
		q.candidates.add(p)
	}
	return q
}

// Containing is [Segment.Packages] with the packages that match a [scan.Phrase]. It reads the names of all packages.
func (s *Segment) Containing(text string) *Search {
	q := s.Packages(text)
	named, phrase := q.wanted, scan.ParsePhrase(text)
	q.wanted = func(h *Hit) bool {
		matches := func(name string) bool { return phrase.Matches(name, h.Version) }
		return matches(h.Package) || matches(h.Source) || matches(h.Assumed) || named(h)
	}
	err := s.eachName(func(p uint32, name string) {
		if phrase.Matches(name, "") {
			q.candidates.add(p)
		}
	})
	if err != nil {
		q.err = fmt.Errorf("%w: read the names of packages: %w", ErrCorrupt, err)
	}
	return q
}

// eachName calls f with the name, the source and the assumed names of each package. The texts have the order of the
// packages, so eachName reads both tables sequentially.
func (s *Segment) eachName(f func(p uint32, name string)) error {
	const bufferBytes = 64 << 10
	rows := bufio.NewReaderSize(io.NewSectionReader(s.files[packages], 0, s.sizes[packages]), bufferBytes)
	in := bufio.NewReaderSize(io.NewSectionReader(s.files[texts], 0, s.sizes[texts]), bufferBytes)
	row, position := make(rowData, packages.width()), 0
	var raw []byte
	for p := range uint32(s.sizes[packages] / int64(len(row))) {
		if _, err := io.ReadFull(rows, row); err != nil {
			return err
		}
		offset, length := int(row.at(packageText)), int(row.at(packageText+1))
		if _, err := in.Discard(offset - position); err != nil {
			return err
		}
		if position = offset + length; int64(position) > s.sizes[texts] {
			return io.ErrUnexpectedEOF
		}
		raw = slices.Grow(raw[:0], length)[:length]
		if _, err := io.ReadFull(in, raw); err != nil {
			return err
		}
		for at, rest := 0, raw; at <= textAssumed; at++ {
			var name []byte
			name, rest = cutString(rest)
			if at <= textSource || at == textAssumed {
				f(p, string(name))
			}
		}
	}
	return nil
}

// cutString returns the first string of a text, and the rest of the text.
func cutString(raw []byte) (first, rest []byte) {
	n, size := binary.Uvarint(raw)
	if size <= 0 || n > uint64(len(raw)-size) {
		return nil, nil
	}
	end := size + int(n)
	return raw[size:end], raw[end:]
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
func (q *Search) membersOf(e *Entry) rowData {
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
