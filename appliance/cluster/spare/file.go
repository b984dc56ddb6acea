package spare

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"skerry.dev/skerry/blobstore/durable"
	"skerry.dev/skerry/blobstore/writeback"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/crash/point"
)

// ErrNone is returned by [Open] if there is no spare copy.
var ErrNone = errors.New("there is none")

// The name of a copy is the index of its last log entry, with suffix.
const suffix, tempName = ".db", "new.tmp"

// Open opens the spare copy in dir. The caller must verify and close it.
func Open(dir string) (io.ReadCloser, error) {
	index, err := newest(dir)
	if err != nil {
		return nil, err
	}
	if index == 0 {
		return nil, ErrNone
	}
	return os.Open(pathOf(dir, index))
}

// Find returns the path of the spare copy in dir, and the index of its last log entry. Both are zero if it finds none.
func Find(dir string) (path string, index uint64) {
	index, _ = newest(dir)
	if index == 0 {
		return "", 0
	}
	return pathOf(dir, index), index
}

func pathOf(dir string, index uint64) string {
	return filepath.Join(dir, strconv.FormatUint(index, 10)+suffix)
}

// newest returns the index of the newest copy in dir, or 0.
func newest(dir string) (index uint64, err error) {
	files, err := os.ReadDir(dir)
	if errors.Is(err, os.ErrNotExist) {
		return 0, nil
	}
	for _, f := range files {
		if i, ok := indexOf(f.Name()); ok {
			index = max(index, i)
		}
	}
	return index, err
}

func indexOf(name string) (index uint64, ok bool) {
	number, ok := strings.CutSuffix(name, suffix)
	index, err := strconv.ParseUint(number, 10, 64)
	return index, ok && err == nil
}

// write adds a verified copy to dir. A crash leaves the earlier copy, or both. It closes snap as soon as it has read
// it, because the database grows until then.
func write(ctx context.Context, dir string, snap *meta.Snapshot) error {
	if err := durable.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	f, err := os.OpenFile(filepath.Join(dir, tempName), os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { _ = f.Close() })() // a stop does not wait for a large copy
	w := writeback.NewWriter(f)
	if _, err := snap.WriteTo(w); err != nil {
		return durable.Discard(f, err)
	}
	if err := errors.Join(snap.Close(), w.Finish()); err != nil {
		return durable.Discard(f, err)
	}
	if err := meta.CheckFile(f.Name()); err != nil {
		return durable.Discard(f, err)
	}
	point.At("spare.written")
	if err := durable.Commit(f, pathOf(dir, snap.Index)); err != nil {
		return err
	}
	point.At("spare.renamed")
	return nil
}

// removeExcept removes all copies in dir, complete or not, except the one with the index keep.
func removeExcept(dir string, keep uint64) error {
	files, err := os.ReadDir(dir)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	for _, f := range files {
		if i, ok := indexOf(f.Name()); ok && i != keep || f.Name() == tempName {
			err = errors.Join(err, durable.Remove(filepath.Join(dir, f.Name())))
		}
	}
	return err
}
