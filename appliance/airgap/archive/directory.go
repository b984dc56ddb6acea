package archive

import (
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"skerry.dev/skerry/appliance/airgap/bundle"
)

// A directory is a directory with files.
type directory struct{ dir string }

// walk adds the files of a directory, whose path must be absolute.
func (t *tree) walk(dir string) error {
	from := &directory{dir}
	return filepath.WalkDir(dir, func(name string, e fs.DirEntry, err error) error {
		if err != nil || name == dir {
			return err
		}
		if e.IsDir() && SystemFile(e.Name()) {
			return filepath.SkipDir // often only the system may read it
		}
		inside, err := filepath.Rel(dir, name)
		if err != nil {
			return err
		}
		f := &file{name: filepath.ToSlash(inside), from: from}
		switch info, err := os.Stat(name); { // follows links
		case err == nil && info.Mode().IsRegular():
			f.size = info.Size()
			f.mtime = info.ModTime().Unix()
		case err == nil && info.IsDir() && !e.IsDir(), err != nil && archiveName(name):
			f.linked = true
		default:
			return nil
		}
		return t.add(f)
	})
}

// names returns the names in the directory. It returns nil if the directory cannot be listed.
func (d *directory) names() (names []string) {
	entries, _ := os.ReadDir(d.dir)
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}

// file returns a file that is directly in the directory.
func (d *directory) file(name string) (*file, error) {
	info, err := os.Stat(filepath.Join(d.dir, name))
	if err != nil {
		return nil, err
	}
	return &file{name: name, size: info.Size(), from: d}, nil
}

// path returns the path of a file.
func (d *directory) path(f *file) string { return filepath.Join(d.dir, filepath.FromSlash(f.name)) }

// open implements fileSource.
func (d *directory) open(f *file) (io.ReadCloser, error) { return os.Open(d.path(f)) }

// sections implements fileSource.
func (d *directory) sections(f *file) []bundle.Section {
	return []bundle.Section{{Path: d.path(f), Size: f.size}}
}

// outer implements fileSource. Each archive on the disk has its own limits.
func (d *directory) outer() nesting { return nesting{} }
