package raft

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"syscall"

	"github.com/hashicorp/raft-wal/metadb"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
)

// noLimit is an index after all entries.
const noLimit = uint64(math.MaxUint64)

// A logCheck verifies the files of a log against what is known from elsewhere. It changes nothing.
type logCheck struct {
	dir        string
	checkpoint uint64 // the entries up to here are in the state machine, so the log may lack them
	reach      uint64 // the log had this entry; 0 if none is known
	upTo       uint64 // later entries were never acknowledged; noLimit if that is unknown
	quick      bool   // read only the headers of sealed segments before the checkpoint

	// closing is set for a check in the background, which bypasses the page cache and ends with the node.
	closing <-chan struct{}
	faults  func(*os.File) io.ReaderAt // Config.faults
}

// A checkedLog is a log that passed a logCheck.
type checkedLog struct {
	list types.PersistentState
	tail tailEnd
}

// isCorrupt reports whether err means that data on the disk is wrong or unreadable.
func isCorrupt(err error) bool { return errors.Is(err, ErrDamaged) || isUnreadable(err) }

// isUnreadable reports whether the disk or the checksums of the file system failed a read.
func isUnreadable(err error) bool {
	return errors.Is(err, syscall.EIO) || errors.Is(err, syscall.EBADMSG)
}

// run returns ErrDamaged unless list and segments agree, and have all entries from the checkpoint to c.reach. It must
// pass before raft-wal opens the log, because raft-wal deletes the segments that are not listed.
func (c logCheck) run() (log checkedLog, err error) {
	if log.list, err = c.list(); err != nil {
		return log, err
	}
	var first, last uint64
	for _, s := range log.list.Segments {
		end := s.MaxIndex
		if isSealed(s) {
			err = c.sealed(s)
		} else {
			log.tail, err = c.tail(s)
			end = log.tail.last
		}
		if err != nil {
			return log, err
		}
		if end >= s.BaseIndex || s.MinIndex > s.BaseIndex {
			first, last = log.list.Segments[0].MinIndex, end
		}
	}
	if err := c.lastEntry(log.list, last); err != nil {
		return log, err
	}
	if last == 0 { // a rewrite leaves no entry if the last one is corrupt and in the checkpoint
		last = min(log.tail.last, c.checkpoint)
	}
	if last < c.reach {
		return log, fmt.Errorf("%w: the log ends before entry %d", ErrDamaged, c.reach)
	}
	if first > min(last, c.checkpoint+1) {
		return log, fmt.Errorf("%w: %s lists no entries before %d", ErrDamaged, metadb.FileName, first)
	}
	return log, nil
}

// list reads the list, and checks that no segment is newer. raft-wal lists a segment before it creates the file.
func (c logCheck) list() (list types.PersistentState, err error) {
	files, err := segmentFiles(c.dir)
	if err != nil {
		return list, err
	}
	if list, err = readList(c.dir); err != nil {
		return list, err
	}
	var tail types.SegmentInfo
	if len(list.Segments) > 0 {
		tail = list.Segments[len(list.Segments)-1]
	}
	for _, f := range files {
		if f.ID > tail.ID || f.ID == tail.ID && f.BaseIndex != tail.BaseIndex {
			return list, fmt.Errorf("%w: %s does not list %s", ErrDamaged, metadb.FileName, segment.FileName(f))
		}
	}
	return list, nil
}

// sealed verifies a listed segment other than the last one.
func (c logCheck) sealed(s types.SegmentInfo) error {
	if c.skips(s) {
		return c.header(s)
	}
	indexStart, err := c.findIndex(s)
	if err == nil && indexStart != s.IndexStart {
		return fmt.Errorf("%w: %s has a wrong offset for %s", ErrDamaged, metadb.FileName, segment.FileName(s))
	}
	return err
}

// lastEntry verifies the segment that ends with the last entry, if a quick check has left it out. A start reads that
// entry, also if the checkpoint is later.
func (c logCheck) lastEntry(list types.PersistentState, last uint64) error {
	for _, s := range list.Segments {
		if isSealed(s) && s.MaxIndex == last && c.skips(s) {
			c.quick = false
			return c.sealed(s)
		}
	}
	return nil
}

// skips reports whether only the header of a sealed segment is read.
func (c logCheck) skips(s types.SegmentInfo) bool { return c.quick && s.MaxIndex < c.checkpoint }

func (c logCheck) header(s types.SegmentInfo) error {
	return c.read(s, func(f *io.SectionReader) error {
		b, err := readUpTo(f, 0, segmentHeader)
		if err == nil && !bytes.Equal(b, encodeHeader(s)) {
			return corruptAfter(s, s.BaseIndex-1)
		}
		return err
	})
}

// findIndex verifies the content of a sealed segment, and returns the offset of its index.
func (c logCheck) findIndex(s types.SegmentInfo) (indexStart uint64, err error) {
	err = c.read(s, func(f *io.SectionReader) error {
		good, err := lastCommit(f, s, noLimit)
		if err == nil && (good.sealed == 0 || good.last < s.MaxIndex) {
			return corruptAfter(s, good.last)
		}
		indexStart = good.sealed
		return err
	})
	return indexStart, err
}

// read calls use with the content of a segment. A missing segment is empty.
func (c logCheck) read(s types.SegmentInfo, use func(*io.SectionReader) error) error {
	f, err := os.Open(segmentPath(c.dir, s))
	if errors.Is(err, fs.ErrNotExist) {
		return use(io.NewSectionReader(bytes.NewReader(nil), 0, 0))
	}
	if err != nil {
		return err
	}
	defer f.Close()
	st, err := f.Stat()
	if err != nil {
		return err
	}
	content := io.ReaderAt(f)
	if c.faults != nil {
		content = c.faults(f)
	}
	if c.closing != nil {
		dropCache(f)
		content = cancelableReader{content, c.closing}
	}
	return use(io.NewSectionReader(content, 0, st.Size()))
}

// readUpTo returns size bytes at an offset, or fewer at the end of the file.
func readUpTo(f *io.SectionReader, offset, size int64) ([]byte, error) {
	b := make([]byte, min(size, f.Size()-offset))
	if _, err := f.ReadAt(b, offset); err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	return b, nil
}
