package datadir

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"slices"

	"skerry.dev/skerry/blobstore/dirent"
)

// accessBatchMax is the number of files that are sorted together. They take 6 MiB of memory.
const accessBatchMax = 1 << 15

// An accessBatch collects files, and tests them in the order of their inodes, which the disk can follow (ADR 249).
// That order costs a second listing of each directory, so it begins only with the first full batch.
type accessBatch struct {
	found   func(path string) bool
	stopped bool // found has returned false
	wasFull bool

	files  []listedFile
	denied []string // not given to found yet

	dir    string            // of the last file
	inodes map[string]uint64 // of the names in dir
}

type listedFile struct {
	path  string
	inode uint64
}

func (b *accessBatch) add(path string) { b.files = append(b.files, listedFile{path: path}) }

func (b *accessBatch) sortByInode() {
	for at, f := range b.files {
		dir, name := filepath.Split(f.path)
		if dir != b.dir {
			b.dir, b.inodes = dir, inodesIn(dir)
		}
		b.files[at].inode = b.inodes[name]
	}
	slices.SortFunc(b.files, func(x, y listedFile) int { return cmp.Compare(x.inode, y.inode) })
}

// inodesIn ignores errors, because only the order depends on its result.
func inodesIn(dir string) map[string]uint64 {
	f, err := os.Open(dir)
	if err != nil {
		return nil
	}
	defer f.Close()

	entries, _ := dirent.Read(f)
	inodes := make(map[string]uint64, len(entries))
	for _, e := range entries {
		inodes[e.Name] = e.Inode
	}
	return inodes
}

// check empties the batch, and gives the unreadable paths to found, sorted. It reports whether found wants more.
func (b *accessBatch) check(ctx context.Context) bool {
	b.wasFull = b.wasFull || len(b.files) == accessBatchMax
	if b.wasFull {
		b.sortByInode()
	}

	for _, f := range b.files {
		if ctx.Err() == nil && !readable(f.path) {
			b.denied = append(b.denied, f.path)
		}
	}

	slices.Sort(b.denied)
	for _, path := range b.denied {
		b.stopped = b.stopped || !b.found(path)
	}
	b.files, b.denied = b.files[:0], nil
	return !b.stopped
}
