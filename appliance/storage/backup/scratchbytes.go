package backup

import (
	"io"
	"os"

	"skerry.dev/skerry/appliance/unix"
	"skerry.dev/skerry/blobstore/writeback"
)

const (
	// spillBytes is how much a scratchBytes collects before it writes. So a small registry needs no file.
	spillBytes = 1 << 20
	// spillRoom is the space that a scratchBytes leaves free on its disk.
	spillRoom = 256 << 20
)

// A scratchBytes holds a long list until it is read. It uses a file without a name. If the disk is nearly full or
// fails, the rest stays in memory, because a backup matters most then. The caller must call close.
type scratchBytes struct {
	dir   string
	flush writeback.FlushFunc // tests replace it

	file   *os.File // nil until the first spill
	inFile int64    // the first bytes
	rest   []byte   // follow those in the file
	noRoom bool
}

func newScratchBytes(dir string) *scratchBytes {
	return &scratchBytes{dir: dir, flush: writeback.Flush}
}

// Write implements [io.Writer]. It never fails.
func (s *scratchBytes) Write(p []byte) (int, error) {
	s.rest = append(s.rest, p...)
	if len(s.rest) >= spillBytes && !s.noRoom {
		s.noRoom = s.spill() != nil
	}
	return len(p), nil
}

// spill moves the rest into the file. It waits for the disk, which may reject bytes that the page cache has accepted.
func (s *scratchBytes) spill() (err error) {
	var disk unix.Statfs_t
	if err := unix.Statfs(s.dir, &disk); err != nil {
		return err
	}
	if int64(disk.Bavail)*disk.Frsize < spillRoom { //nolint:gosec // no disk is that large
		return unix.ENOSPC
	}

	if s.file == nil {
		if s.file, err = unnamedFile(s.dir); err != nil {
			return err
		}
	}

	if _, err := s.file.Write(s.rest); err != nil {
		return err
	}
	if err := s.flush(s.file, s.inFile, int64(len(s.rest))); err != nil {
		return err
	}
	s.inFile, s.rest = s.size(), s.rest[:0]
	return nil
}

func (s *scratchBytes) size() int64 { return s.inFile + int64(len(s.rest)) }

// ReadAt implements [io.ReaderAt].
func (s *scratchBytes) ReadAt(p []byte, at int64) (n int, err error) {
	if at < s.inFile {
		if n, err = s.file.ReadAt(p[:min(int64(len(p)), s.inFile-at)], at); err != nil || n == len(p) {
			return n, err
		}
	}

	inRest := min(at+int64(n), s.size()) - s.inFile
	if n += copy(p[n:], s.rest[inRest:]); n < len(p) {
		return n, io.EOF
	}
	return n, nil
}

func (s *scratchBytes) close() { _ = s.file.Close() } // may be nil, and nothing must survive
