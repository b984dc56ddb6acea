package blobstore

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"os"
	"slices"

	"github.com/opencontainers/go-digest"
	"golang.org/x/sys/unix"
)

// All iterates over every blob, sorted by algorithm and digest. It reads only directories. It is for scrub and check;
// requests must not use it, because its duration depends on the number of blobs. It may miss a blob that is added or
// removed meanwhile. An error does not end the iteration.
func (s *Store) All(context.Context) iter.Seq2[Info, error] {
	return func(yield func(Info, error) bool) { blobWalker{s, yield}.blobs() }
}

// A blobWalker yields the files under blobs/, with one directory in memory at a time. Its methods return false if the
// caller has ended the iteration.
type blobWalker struct {
	store *Store
	yield func(Info, error) bool
}

func (w blobWalker) blobs() bool {
	return w.each(blobsDir, func(alg string) bool {
		return w.each(blobsDir+"/"+alg, func(shard string) bool {
			dir := blobsDir + "/" + alg + "/" + shard
			return w.each(dir, func(name string) bool { return w.blob(digest.Digest(alg+":"+name), dir+"/"+name) })
		})
	})
}

func (w blobWalker) each(dir string, visit func(name string) bool) bool {
	names, err := w.store.names(dir)
	if err != nil {
		return w.fail(Info{}, err)
	}
	for _, name := range names {
		if !visit(name) {
			return false
		}
	}
	return true
}

func (w blobWalker) blob(d digest.Digest, file string) bool {
	b, err := parseDigest(d)
	if err == nil && b.path() != file {
		err = errors.New("in the wrong directory")
	}
	if err != nil {
		return w.fail(Info{}, fmt.Errorf("%s is not a blob: %w", file, err))
	}
	st, err := w.store.stat(file)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return true // removed meanwhile
	case err != nil:
		return w.fail(Info{Digest: d}, w.store.readError(err))
	}
	return w.yield(Info{Digest: d, Size: st.Size, Time: publishTime(st)}, nil)
}

func (w blobWalker) fail(i Info, err error) bool {
	return w.yield(i, fmt.Errorf("list blobs: %w", err))
}

// names returns the names in a directory, sorted. A missing directory is empty.
func (s *Store) names(dir string) ([]string, error) {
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
	names, err := f.Readdirnames(-1)
	slices.Sort(names)
	if err := errors.Join(err, f.Close()); err != nil {
		return nil, s.readError(&os.PathError{Op: "list", Path: dir, Err: err})
	}
	return names, nil
}
