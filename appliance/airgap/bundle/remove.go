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
	for _, name := range append([]string{IndexName, IndexName + signatureSuffix, stateName}, parts...) {
		if err := durable.Remove(filepath.Join(dir, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}
