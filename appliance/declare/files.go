package declare

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/kube/resource"
)

// HasObjects reports whether name has the extension of a file with objects.
func HasObjects(name string) bool {
	return slices.Contains([]string{".yaml", ".yml", ".json"}, strings.ToLower(filepath.Ext(name)))
}

// A Reader reads the objects in files and directories.
type Reader struct {
	// Recursive reads subdirectories, and follows links. It ignores all names that begin with a dot, such as .git and
	// the ..data of a mounted Secret.
	Recursive bool
	// ReadFile reads one file. If it is nil, [plain.ReadFile] does.
	ReadFile func(name string) ([]byte, error)

	Skipped []string // the subdirectories that were not read
	Empty   []string // the subdirectories without any entry, such as a missing submodule
}

// readTries limits how often files are read until two readings agree.
const readTries = 4

// Read returns the objects in files, and in the files of directories. It returns an error if a name has none. It reads
// everything twice, because a checkout or a swapped link could otherwise mix two commits.
func (r *Reader) Read(names ...string) ([]resource.Part, error) {
	var last *reading
	streams := map[string][]byte{}
	for range readTries {
		now := &reading{Reader: r, streams: streams}
		for _, name := range names {
			if err := now.argument(name); err != nil {
				return nil, err
			}
		}
		if reflect.DeepEqual(now, last) {
			r.Skipped, r.Empty = now.skipped, now.empty
			return now.objects()
		}
		last = now
	}
	return nil, fmt.Errorf("%s: the files keep changing; try again when they are complete", strings.Join(names, ", "))
}

// A reading is one pass over all files.
type reading struct {
	*Reader
	streams map[string][]byte // the texts of standard input and of pipes, which can be read only once

	files          []textFile
	skipped, empty []string
	bytes          int // of all files
}

type textFile struct {
	name string
	text []byte
}

// A location has the name of a file for messages, and the path at which it is read.
type location struct{ name, path string }

func (r *reading) argument(name string) error {
	info, err := os.Stat(name)
	if err != nil || !info.IsDir() {
		return r.file(location{name, name}, err != nil || !info.Mode().IsRegular() || name == "-")
	}
	files, skipped := len(r.files), len(r.skipped)
	switch err := r.directory(location{name, name}, []fs.FileInfo{info}); {
	case err != nil || len(r.files) > files:
		return err
	case len(r.skipped) > skipped:
		return fmt.Errorf("%s: the directory has no .yaml, .yml or .json file; -R reads its subdirectories", name)
	}
	return fmt.Errorf("%s: the directory has no .yaml, .yml or .json file", name)
}

// directory reads a directory. above has that directory and those on the way to it.
func (r *reading) directory(dir location, above []fs.FileInfo) error {
	path, err := filepath.EvalSymlinks(dir.path) // so all entries come from one target of a link
	if err != nil {
		return err
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		return err
	}
	if len(entries) == 0 || len(entries) == 1 && entries[0].Name() == ".git" { // which a failed checkout leaves
		r.empty = append(r.empty, dir.name)
	}
	for _, e := range entries {
		if err := r.entry(location{filepath.Join(dir.name, e.Name()), filepath.Join(path, e.Name())}, above); err != nil {
			return err
		}
	}
	return nil
}

func (r *reading) entry(at location, above []fs.FileInfo) error {
	hidden := strings.HasPrefix(filepath.Base(at.name), ".")
	fromMacOS := strings.HasPrefix(filepath.Base(at.name), "._") // the attributes of another file
	if hidden && r.Recursive || fromMacOS {
		return nil
	}
	switch info, err := os.Stat(at.path); {
	case err != nil && !r.Recursive && !HasObjects(at.name):
		return nil
	case errors.Is(err, fs.ErrNotExist): // it may stand for a directory with objects
		return fmt.Errorf("%s: the target of this link is missing; correct or remove the link", at.name)
	case err != nil:
		return err
	case !info.IsDir() && !HasObjects(at.name), info.IsDir() && hidden:
		return nil
	case info.IsDir() && !r.Recursive:
		r.skipped = append(r.skipped, at.name)
		return nil
	case slices.ContainsFunc(above, func(dir fs.FileInfo) bool { return os.SameFile(dir, info) }):
		return fmt.Errorf("%s: the link leads to a directory above it; remove the link", at.name)
	case info.IsDir():
		return r.directory(at, append(slices.Clip(above), info))
	case !info.Mode().IsRegular(): // a pipe could block forever
		return fmt.Errorf("%s: expected a regular file", at.name)
	}
	return r.file(at, false)
}

func (r *reading) file(at location, stream bool) (err error) {
	read := plain.ReadFile
	if r.ReadFile != nil {
		read = r.ReadFile
	}
	text, known := r.streams[at.path]
	if !known {
		if text, err = read(at.path); err != nil {
			return err
		}
	}
	if stream {
		r.streams[at.path] = text
	}
	if r.bytes += len(text); r.bytes > api.SyncBytesMax && r.Recursive {
		return errTooLarge
	}
	r.files = append(r.files, textFile{at.name, text})
	return nil
}

func (r *reading) objects() (all []resource.Part, err error) {
	for _, f := range r.files {
		parts, err := resource.ObjectsToApply(f.text)
		if err == nil && len(parts) == 0 {
			err = errors.New("no objects found")
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", f.name, err)
		}
		for _, part := range parts {
			part.Place = f.name + ", " + part.Place
			all = append(all, part)
		}
	}
	return all, nil
}

var errTooLarge = plain.Limitf("the objects are larger than the limit of %s; divide them into several sets",
	plain.Bytes(api.SyncBytesMax))

// Documents returns objects in the form of an [api.SyncRequest].
func Documents(parts []resource.Part) (docs []api.Document, err error) {
	size := 0
	for _, part := range parts {
		object, err := part.JSON()
		if err != nil {
			return nil, err
		}
		if size += len(object); size > api.SyncBytesMax {
			return nil, errTooLarge
		}
		docs = append(docs, api.Document{Place: part.Place, Object: object})
	}
	return docs, nil
}
