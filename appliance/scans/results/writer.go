package results

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strconv"

	"skerry.dev/skerry/appliance/scans/scan"
)

var errRecord = errors.New("the worker has sent an invalid record")

// A Writer writes the records of one match into a new segment.
type Writer struct {
	files  [tables]*os.File
	out    [tables]*bufio.Writer
	rows   [tables]uint32
	room   int64 // the bytes that are left
	err    error // the first one
	buffer []byte

	hashes     []uint32 // of the ID of each vulnerability
	unassessed bitSet
	counted    []uint32 // for each package, its place in counts
	counts     []Counts // the distinct ones, which are few; the first is zero
	places     map[Counts]uint32
}

// Write creates a segment in a new directory in parent, with the records that fill adds. It returns [scan.ErrRoom] if
// the segment needs more than room bytes. After an error, no file is left.
func Write(parent string, room int64, fill func(*Writer) error) (_ *Segment, err error) {
	dir, err := os.MkdirTemp(parent, "")
	if err != nil {
		return nil, fmt.Errorf("write results: %w", err)
	}
	w := &Writer{room: min(room, math.MaxUint32), counts: []Counts{{}}, places: map[Counts]uint32{{}: 0}}
	defer func() {
		if err != nil {
			for _, f := range w.files {
				_ = f.Close() // it may be nil, or closed
			}
			err = errors.Join(err, os.RemoveAll(dir))
		}
	}()
	for t := range tables {
		if w.files[t], err = os.Create(filepath.Join(dir, t.name())); err != nil {
			return nil, fmt.Errorf("write results: %w", err)
		}
		w.out[t] = bufio.NewWriterSize(w.files[t], 16<<10)
	}
	if err := cmp.Or(fill(w), w.err); err != nil {
		return nil, err
	}
	for t := range tables {
		if err := cmp.Or(w.out[t].Flush(), w.files[t].Close()); err != nil {
			return nil, fmt.Errorf("write results: %w", err)
		}
	}
	return open(dir)
}

// Vulnerability adds the next vulnerability.
func (w *Writer) Vulnerability(v *scan.Vulnerability) error {
	w.hashes = append(w.hashes, hash(v.ID))
	text := w.text(v.ID, v.Title, v.URL)
	w.row(vulnerabilities, text[:]...)
	return w.err
}

// Package adds the next package.
func (w *Writer) Package(p *scan.Package) error {
	number := w.rows[packages]
	if p.Unassessed != "" {
		w.unassessed.add(number)
	}
	names := scan.Names(p.Name, p.Source)
	text := w.text(p.Name, p.Source, p.Version, p.Type, p.Path, strconv.FormatBool(p.Probable), p.Unassessed,
		p.Assumed, p.Owner)
	w.row(packages, hash(names[0]), hash(names[1]), hash(names[2]), w.rows[findings], uint32(len(p.Findings)),
		text[0], text[1])
	var c Counts
	for _, f := range p.Findings {
		if int(f.Vulnerability) >= len(w.hashes) || f.Severity > scan.Critical {
			return errRecord
		}
		c.Add(f.Severity, f.FixedIn != "", 1)
		text := w.text(append([]string{f.FixedIn, f.Status}, f.Aliases...)...)
		w.row(findings, number, f.Vulnerability, uint32(f.Severity), text[0], text[1])
		w.row(ids, w.hashes[f.Vulnerability])
	}
	if _, known := w.places[c]; !known {
		w.places[c] = uint32(len(w.counts))
		w.counts = append(w.counts, c)
	}
	w.counted = append(w.counted, w.places[c])
	return w.err
}

// Result adds an image, unless it is pending.
func (w *Writer) Result(k Key, variant uint32, r *scan.Result) error {
	if r.Coverage == scan.Pending {
		return nil
	}
	about := []string{r.OS, strconv.FormatBool(r.FixedOnly)}
	for _, gap := range r.Gaps {
		about = append(about, string(gap.Reason), gap.Message)
	}
	e := Entry{
		Key: k, Variant: variant, Applicable: r.Coverage != scan.NotApplicable, Covered: r.Coverage == scan.Covered,
		Members: [2]uint32{w.rows[members], uint32(len(r.Packages))}, Text: w.text(about...),
	}
	for _, p := range r.Packages {
		if int(p) >= len(w.counted) {
			return errRecord
		}
		if !w.unassessed.has(p) {
			e.Assessed++
		}
		e.Counts.AddAll(&w.counts[w.counted[p]], 1)
	}
	w.row(members, r.Packages...)
	w.buffer, _ = binary.Append(w.buffer, binary.LittleEndian, &e) // an Entry has a fixed size
	w.write(images)
	return w.err
}

// text adds strings, and returns their offset and length.
func (w *Writer) text(all ...string) [2]uint32 {
	for _, s := range all {
		w.buffer = append(binary.AppendUvarint(w.buffer, uint64(len(s))), s...)
	}
	place := [2]uint32{w.rows[texts], uint32(len(w.buffer))}
	w.rows[texts] += place[1]
	w.write(texts)
	return place
}

func (w *Writer) row(t table, all ...uint32) {
	for _, word := range all {
		w.buffer = binary.LittleEndian.AppendUint32(w.buffer, word)
	}
	w.rows[t] += uint32(len(w.buffer) / t.width())
	w.write(t)
}

// write moves the buffer into a table.
func (w *Writer) write(t table) {
	w.room -= int64(len(w.buffer))
	if w.room < 0 {
		w.err = scan.ErrRoom
	}
	if w.err == nil {
		_, w.err = w.out[t].Write(w.buffer)
	}
	w.buffer = w.buffer[:0]
}
