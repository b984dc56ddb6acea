package results

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"skerry.dev/skerry/appliance/scans/scan"
)

// A Key identifies an image.
type Key [16]byte

// Counts counts findings by their [scan.Severity].
type Counts struct{ All, Fixable [scan.Critical + 1]int32 }

// Add counts n findings.
func (c *Counts) Add(s scan.Severity, fixable bool, n int32) {
	c.All[s] += n
	if fixable {
		c.Fixable[s] += n
	}
}

// AddAll adds other counts n times.
func (c *Counts) AddAll(other *Counts, n int32) {
	for s := range c.All {
		c.All[s] += n * other.All[s]
		c.Fixable[s] += n * other.Fixable[s]
	}
}

// Total returns the number of findings.
func (c *Counts) Total() (sum int32) {
	for _, n := range c.All {
		sum += n
	}
	return sum
}

// An Entry is the summary of an image.
type Entry struct {
	Key        Key
	Variant    uint32 // for the caller
	Applicable bool
	Covered    bool
	Counts     Counts
	Assessed   uint32    // the number of packages that were matched
	Members    [2]uint32 // the first row, and the number of rows
	Text       [2]uint32
}

// Unassessed returns the number of items that were not matched.
func (e *Entry) Unassessed() int { return int(e.Members[1] - e.Assessed) }

// A Segment has the results of some images. It is safe for concurrent use.
type Segment struct {
	Dir string
	Sum uint32 // for [Open]

	files   [tables]*os.File
	sizes   [tables]int64
	entries []Entry // sorted by key
}

// Open opens the segment in dir. It returns [ErrCorrupt] if the files have another checksum.
func Open(dir string, sum uint32) (*Segment, error) {
	s, err := open(dir)
	if err == nil && s.Sum != sum {
		s.Close()
		return nil, ErrCorrupt
	}
	return s, err
}

func open(dir string) (_ *Segment, err error) {
	s := &Segment{Dir: dir}
	defer func() {
		if err != nil {
			s.Close()
		}
	}()
	for t := range tables {
		if s.files[t], err = os.Open(filepath.Join(dir, t.name())); err != nil {
			return nil, fmt.Errorf("open results: %w", err)
		}
	}
	if s.Sum, err = s.checksum(); err != nil {
		return nil, err
	}
	s.entries = make([]Entry, int(s.sizes[images])/binary.Size(Entry{}))
	in := bufio.NewReader(io.NewSectionReader(s.files[images], 0, s.sizes[images]))
	for i := range s.entries {
		if err := binary.Read(in, binary.LittleEndian, &s.entries[i]); err != nil {
			return nil, fmt.Errorf("read results: %w", err)
		}
	}
	slices.SortFunc(s.entries, func(a, b Entry) int { return bytes.Compare(a.Key[:], b.Key[:]) })
	return s, nil
}

// Close closes the files.
func (s *Segment) Close() {
	for _, f := range s.files {
		_ = f.Close() // it was only read, or is nil
	}
}

// Len returns the number of images.
func (s *Segment) Len() int { return len(s.entries) }

// Entry returns the summary of an image, or nil. The caller must not change it.
func (s *Segment) Entry(k Key) *Entry {
	i, found := slices.BinarySearchFunc(s.entries, k, func(e Entry, k Key) int { return bytes.Compare(e.Key[:], k[:]) })
	if !found {
		return nil
	}
	return &s.entries[i]
}
