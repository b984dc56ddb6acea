package match

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"slices"

	"go.etcd.io/bbolt"
)

// These numbers describe version 2 of bbolt's format, which has the byte order of the machine.
//
//	page             its number (8 bytes), flags (2), number of elements (2), number of further pages (4), elements
//	branch element   offset of the key (4), length of the key (4), child page (8)
//	leaf element     flags (4), offset of the key from the element (4), length of the key (4), length of the value (4)
//	bucket's value   root page (8), sequence (8); if the root is 0, the only page of the bucket follows
const (
	headerBytes, elementBytes, bucketBytes = 16, 16, 16
	branchFlag, leafFlag, bucketFlag       = 1, 2, 1
)

const (
	// windowBytes is the usual limit of one read.
	windowBytes = 4 << 20
	// passesMax limits the passes over a file. Each pass completes at least one level of the trees.
	passesMax = 100
)

var errPage = errors.New("it is not a valid page")

// A recordCheck takes a record, and reports whether it is valid. It must not keep the value.
type recordCheck func(key string, value []byte) bool

// A pageRole says what a page is needed for. Further values stand for the top-level buckets.
type pageRole uint16

const (
	noRole pageRole = iota
	visited
	topLevel // the page has the names of the top-level buckets
	firstBucket
)

// A pageScanner visits the pages of a database in the order of the file, with large reads (ADR 140). bbolt reads single
// pages in the order of the keys, which takes hours on a slow disk if the file does not fit into memory.
type pageScanner struct {
	file     io.ReaderAt
	pageSize int
	progress func()
	checkFor func(bucket string) recordCheck

	checks  []recordCheck // by role, from firstBucket on
	roles   []pageRole    // by page
	pending int           // pages that are claimed and not visited
	window  []byte        // the last read
	first   int           // the page at the start of window
}

// sweepRecords gives each record to the check of its top-level bucket, in no particular order. It calls progress after
// each read.
func sweepRecords(database *bbolt.DB, progress func(), checkFor func(bucket string) recordCheck) error {
	f, err := os.Open(database.Path())
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	s := pageScanner{file: f, pageSize: database.Info().PageSize, progress: progress, checkFor: checkFor}
	return database.View(func(tx *bbolt.Tx) error {
		if s.pageSize < 1024 || tx.Size() <= 0 || tx.Size() > info.Size() {
			return errors.New("its file is truncated")
		}
		s.roles = make([]pageRole, tx.Size()/int64(s.pageSize))
		return s.run(uint64(tx.Cursor().Bucket().Root()))
	})
}

// run goes from the end of the file to its start, because bbolt writes a page after its children. A child that has
// reused a later page waits for the next pass.
func (s *pageScanner) run(root uint64) error {
	if err := s.require(root, topLevel); err != nil {
		return err
	}
	for range passesMax {
		for number := len(s.roles) - 1; number >= 0 && s.pending > 0; number-- {
			if err := s.visit(number); err != nil {
				return fmt.Errorf("page %d: %w", number, err)
			}
		}
	}
	if s.pending > 0 {
		return errors.New("its pages are nested too deeply")
	}
	return nil
}

// require notes that a page is needed. A second call for it is an error, so that no loop of pages is followed.
func (s *pageScanner) require(number uint64, c pageRole) error {
	if number >= uint64(len(s.roles)) || s.roles[number] != noRole {
		return fmt.Errorf("the reference to page %d is not valid", number)
	}
	s.roles[number] = c
	s.pending++
	return nil
}

func (s *pageScanner) visit(number int) error {
	c := s.roles[number]
	if c < topLevel {
		return nil
	}
	page, err := s.read(number, 1)
	if err != nil {
		return err
	}
	further := uint64(binary.NativeEndian.Uint32(page[12:]))
	if binary.NativeEndian.Uint64(page) != uint64(number) || further >= uint64(len(s.roles)-number) {
		return errPage
	}
	for n := range further {
		if s.roles[number+1+int(n)] != noRole {
			return errPage
		}
		s.roles[number+1+int(n)] = visited
	}
	if page, err = s.read(number, 1+int(further)); err != nil {
		return err
	}
	s.roles[number] = visited
	s.pending--
	return s.visitElements(page, c)
}

// read returns count pages. A read from the disk includes the pages before them, back to the last one in reach that is
// pending, and a few after them, because only a page itself tells its length.
func (s *pageScanner) read(number, count int) ([]byte, error) {
	const after = 16
	if number < s.first || (number+count-s.first)*s.pageSize > len(s.window) {
		reach := max(0, number-windowBytes/s.pageSize)
		s.first = reach + slices.IndexFunc(s.roles[reach:], func(c pageRole) bool { return c >= topLevel })
		size := (min(number+count+after, len(s.roles)) - s.first) * s.pageSize
		s.window = slices.Grow(s.window[:0], size)[:size]
		if _, err := s.file.ReadAt(s.window, int64(s.first)*int64(s.pageSize)); err != nil {
			return nil, err
		}
		s.progress()
	}
	return s.window[(number-s.first)*s.pageSize:][:count*s.pageSize], nil
}

// visitElements requires the children of a branch, or checks the records of a leaf.
func (s *pageScanner) visitElements(page []byte, c pageRole) error {
	if len(page) < headerBytes {
		return errPage
	}
	flags, count := binary.NativeEndian.Uint16(page[8:]), int(binary.NativeEndian.Uint16(page[10:]))
	if len(page) < headerBytes+count*elementBytes || flags != leafFlag && (flags != branchFlag || count == 0) {
		return errPage
	}
	visit := s.leafElement
	if flags == branchFlag {
		visit = s.branchElement
	}
	for i := range count {
		if err := visit(page[headerBytes+i*elementBytes:], c); err != nil {
			return err
		}
	}
	return nil
}

// word returns the nth 32-bit field of an element.
func word(element []byte, n int) uint64 { return uint64(binary.NativeEndian.Uint32(element[4*n:])) }

func (s *pageScanner) branchElement(element []byte, c pageRole) error {
	if word(element, 0)+word(element, 1) > uint64(len(element)) {
		return errPage
	}
	return s.require(binary.NativeEndian.Uint64(element[8:]), c)
}

func (s *pageScanner) leafElement(element []byte, c pageRole) error {
	start := word(element, 1)
	middle := start + word(element, 2)
	end := middle + word(element, 3)
	if end > uint64(len(element)) {
		return errPage
	}
	switch key, value := element[start:middle], element[middle:end]; {
	case word(element, 0)&bucketFlag != 0:
		return s.bucket(key, value, c)
	case c != topLevel && len(value) > 0 && !s.checks[c-firstBucket](string(key), value):
		return fmt.Errorf("the record %.100q is damaged", key)
	}
	return nil
}

func (s *pageScanner) bucket(name, value []byte, c pageRole) error {
	if len(value) < bucketBytes || len(s.checks) > math.MaxUint16-int(firstBucket) {
		return errPage
	}
	if c == topLevel {
		c = firstBucket + pageRole(len(s.checks))
		s.checks = append(s.checks, s.checkFor(string(name)))
	}
	if root := binary.NativeEndian.Uint64(value); root != 0 {
		return s.require(root, c)
	}
	return s.visitElements(value[bucketBytes:], c)
}
