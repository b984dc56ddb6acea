package meta

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"go.etcd.io/bbolt"
)

// errFreelist is returned by a scan that found the records intact, but not the list of free pages.
var errFreelist = errors.New("invalid freelist")

// A fileScan is the result of reading one state of a database file page by page.
type fileScan struct {
	mark    logPosition
	stored  expectedTotals
	found   totals
	buckets int // how many of this release's buckets were read
}

func allBuckets(bucketName) bool { return true }

// scanTx is scanFile for all buckets in the state of tx. It also returns the meta pages of that state.
func scanTx(file io.ReaderAt, tx *bbolt.Tx) (metas []byte, s *fileScan, err error) {
	if metas, err = metasOf(tx); err != nil {
		return nil, nil, err
	}
	m, err := readMeta(metas)
	if err != nil {
		return nil, nil, err
	}
	s, err = scanFile(file, m, allBuckets)
	return metas, s, err
}

// scanFile verifies the wanted buckets, in the state that m describes. Each error but [ErrUnreadable] means corruption.
// It reads twice before it says so, because the first read itself may have gone wrong.
func scanFile(file io.ReaderAt, m boltMeta, wanted func(bucketName) bool) (*fileScan, error) {
	s, err := scanOnce(file, m, wanted)
	if err != nil && !errors.Is(err, ErrUnreadable) {
		return scanOnce(file, m, wanted)
	}
	return s, err
}

func scanOnce(file io.ReaderAt, m boltMeta, wanted func(bucketName) bool) (*fileScan, error) {
	s := new(fileScan)
	pages := &pageReader{file: file, meta: m, reached: newBitmap(uint64(m.size / m.pageSize))}
	var engine []byte
	root := treeWalk{pages: pages, flags: boltBucketFlag, visit: func(key, value []byte) error {
		if bytes.Equal(key, engineBucket) {
			engine = bytes.Clone(value)
			return nil
		}
		return s.readBucket(pages, string(key), value, wanted)
	}}
	if err := root.page(m.root, nil, 0); err != nil {
		return nil, err
	}
	if engine == nil {
		return nil, errNoEngine
	}
	if err := s.readEngine(pages, engine); err != nil {
		return nil, fmt.Errorf("bucket %q: %w", engineBucket, err)
	}
	if err := s.compare(&s.stored, wanted); err != nil {
		return nil, err
	}
	if err := pages.checkFreelist(); err != nil {
		return nil, fmt.Errorf("%w: %w", errFreelist, err)
	}
	return s, nil
}

// readBucket adds up the records of a bucket. Of a bucket that this release does not know, it checks only the pages.
func (s *fileScan) readBucket(pages *pageReader, key string, value []byte, wanted func(bucketName) bool) error {
	name, known := parseBucketName(key)
	if known && !wanted(name) {
		return nil
	}
	var total uint64
	w := treeWalk{pages: pages, visit: func(k, v []byte) error {
		total += hashRecord(k, v)
		return nil
	}}
	if err := w.bucket(value); err != nil {
		return fmt.Errorf("bucket %.64q: %w", key, err)
	}
	if known {
		s.found[name] = total
		s.buckets++
	}
	return nil
}

// readEngine reads the log position and the stored checksums.
func (s *fileScan) readEngine(pages *pageReader, value []byte) (err error) {
	var mark, sealed []byte
	w := treeWalk{pages: pages, visit: func(k, v []byte) error {
		switch string(k) {
		case string(markKey):
			mark = bytes.Clone(v)
		case sealKey:
			sealed = bytes.Clone(v)
		default:
			return fmt.Errorf("key %.64q is unknown", k)
		}
		return nil
	}}
	if err := w.bucket(value); err != nil {
		return err
	}
	if s.mark, err = decodeLogPosition(mark); err != nil {
		return err
	}
	s.stored, err = decodeSeal(sealed, s.mark)
	return err
}

// compare returns an error if a wanted bucket does not have its checksum.
func (s *fileScan) compare(want *expectedTotals, wanted func(bucketName) bool) error {
	for name := range bucketCount {
		if want.known && wanted(name) && s.found[name] != want.totals[name] {
			return fmt.Errorf("bucket %q does not match its checksum", name)
		}
	}
	return nil
}

// readAt fills b. It returns [ErrUnreadable], unless the file is too short.
func readAt(file io.ReaderAt, b []byte, at int64) error {
	n, err := file.ReadAt(b, at)
	switch {
	case n == len(b):
		return nil
	case errors.Is(err, io.EOF):
		return fmt.Errorf("the file ends before byte %d", at+int64(len(b)))
	default:
		return fmt.Errorf("%w: %w", ErrUnreadable, err)
	}
}

// scanError returns the error of a scan as [ErrUnreadable] or [ErrDamaged].
func scanError(file string, err error) error {
	if err == nil || errors.Is(err, ErrUnreadable) {
		return err
	}
	return damage("%s: %v", file, err)
}

// A readerFunc is a function that implements io.ReaderAt.
type readerFunc func(b []byte, at int64) (int, error)

// ReadAt implements io.ReaderAt.
func (f readerFunc) ReadAt(b []byte, at int64) (int, error) { return f(b, at) }
