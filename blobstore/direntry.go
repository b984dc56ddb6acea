package blobstore

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// A dirEntry is a name in a directory.
type dirEntry struct {
	name  string
	inode uint64 // only a hint, because some file systems invent it
}

// names returns the names in a directory, sorted. A missing directory is empty.
func (s *Store) names(dir string) (names []string, err error) {
	entries, err := s.entries(dir)
	for _, e := range entries {
		names = append(names, e.name)
	}
	return names, err
}

// entries returns the entries of a directory, sorted by name. A missing directory is empty.
func (s *Store) entries(dir string) ([]dirEntry, error) {
	if err := s.present(); err != nil {
		return nil, err
	}
	f, err := s.os.open(dir, unix.O_RDONLY|unix.O_DIRECTORY)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, s.readError(err)
	}

	entries, err := readEntries(f)
	if err := errors.Join(err, f.Close()); err != nil {
		return nil, s.readError(&os.PathError{Op: "list", Path: dir, Err: err})
	}
	slices.SortFunc(entries, func(a, b dirEntry) int { return strings.Compare(a.name, b.name) })
	return entries, nil
}

// The offsets in a record of getdents64. It has: inode u64, position u64, length u16, type u8, name, zeros.
const (
	direntLength = 16
	direntName   = 19
)

// readEntries reads a directory. Package os would drop the inode numbers.
func readEntries(dir *os.File) (entries []dirEntry, err error) {
	buf := make([]byte, 8<<10)
	for {
		var n int
		err := retryOnEINTR(func() (err error) {
			n, err = unix.Getdents(int(dir.Fd()), buf)
			return err
		})
		if err != nil || n == 0 {
			return entries, err
		}

		for records := buf[:n]; len(records) > 0; {
			length := binary.NativeEndian.Uint16(records[direntLength:])
			name, _, _ := bytes.Cut(records[direntName:length], []byte{0})
			if string(name) != "." && string(name) != ".." {
				entries = append(entries, dirEntry{string(name), binary.NativeEndian.Uint64(records)})
			}
			records = records[length:]
		}
	}
}
