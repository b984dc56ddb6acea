package blobstore

import (
	"io/fs"
	"os"
	"path/filepath"

	"github.com/opencontainers/go-digest"
)

// HasBlobs reports whether it finds a blob in the directory of a store, which need not be open.
func HasBlobs(dir string) (found bool) {
	_ = fs.WalkDir(os.DirFS(dir), blobsDir, func(_ string, entry fs.DirEntry, err error) error {
		found = err == nil && entry.Type().IsRegular()
		if found {
			return fs.SkipAll
		}
		return nil
	})
	return found
}

// SizeIn returns the size of a blob in the directory of a store, which need not be open.
func SizeIn(dir string, d digest.Digest) (size int64, found bool) {
	name, err := parseDigest(d)
	if err != nil {
		return 0, false
	}
	info, err := os.Stat(filepath.Join(dir, name.path()))
	if err != nil {
		return 0, false
	}
	return info.Size(), true
}
