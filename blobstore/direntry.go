package blobstore

import (
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/unix"
	"skerry.dev/skerry/blobstore/dirent"
)

// names returns the names in a directory, sorted. A missing directory is empty.
func (s *Store) names(dir string) (names []string, err error) {
	entries, err := s.entries(dir)
	for _, e := range entries {
		names = append(names, e.Name)
	}
	return names, err
}

// entries returns the entries of a directory, sorted by name. A missing directory is empty.
func (s *Store) entries(dir string) ([]dirent.Entry, error) {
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

	entries, err := dirent.Read(f)
	if err := errors.Join(err, f.Close()); err != nil {
		return nil, s.readError(&os.PathError{Op: "list", Path: dir, Err: err})
	}
	slices.SortFunc(entries, func(a, b dirent.Entry) int { return strings.Compare(a.Name, b.Name) })
	return entries, nil
}
