package bundle

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"skerry.dev/skerry/blobstore/durable"
)

// Unfinished reports whether dir holds a bundle that [Creator.Create] can resume.
func Unfinished(dir string) bool {
	text, err := os.ReadFile(filepath.Join(dir, stateName))
	return err == nil && json.Valid(text) // a disk that was pulled out may have only a part of the file
}

// Remove deletes the bundle in dir, even an incomplete one. Other files stay.
func Remove(dir string) error {
	unlock, err := lock(dir)
	if err != nil {
		return err
	}
	defer unlock()
	parts, err := fs.Glob(os.DirFS(dir), "part-[0-9][0-9][0-9][0-9].tar")
	if err != nil {
		return err
	}
	others := []string{IndexName, IndexName + signatureSuffix, stateName, incompleteName}
	return removeFiles(dir, append(others, parts...)...)
}

// removeFiles durably removes those of the files that exist.
func removeFiles(dir string, names ...string) error {
	for _, name := range names {
		if err := durable.Remove(filepath.Join(dir, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}
