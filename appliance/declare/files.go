package declare

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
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
	bytes   int      // of all objects so far
}

// Read returns the objects in a file, or in the files of a directory. It returns an error if there are none.
func (r *Reader) Read(name string) ([]resource.Part, error) {
	info, err := os.Stat(name)
	if err != nil || !info.IsDir() {
		return r.file(name)
	}
	skipped := len(r.Skipped)
	parts, err := r.directory(name, []fs.FileInfo{info})
	switch {
	case err != nil || len(parts) > 0:
		return parts, err
	case len(r.Skipped) > skipped:
		return nil, fmt.Errorf("%s: the directory has no .yaml, .yml or .json file; -R reads its subdirectories", name)
	}
	return nil, fmt.Errorf("%s: the directory has no .yaml, .yml or .json file", name)
}

// directory reads a directory. above has that directory and those on the way to it.
func (r *Reader) directory(dir string, above []fs.FileInfo) (parts []resource.Part, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		more, err := r.entry(filepath.Join(dir, e.Name()), above)
		if err != nil {
			return nil, err
		}
		parts = append(parts, more...)
	}
	return parts, nil
}

func (r *Reader) entry(name string, above []fs.FileInfo) ([]resource.Part, error) {
	hidden := strings.HasPrefix(filepath.Base(name), ".")
	if hidden && r.Recursive {
		return nil, nil
	}
	switch info, err := os.Stat(name); {
	case err != nil && !r.Recursive && !HasObjects(name):
		return nil, nil
	case errors.Is(err, fs.ErrNotExist): // it may stand for a directory with objects
		return nil, fmt.Errorf("%s: the target of this link is missing; correct or remove the link", name)
	case err != nil:
		return nil, err
	case !info.IsDir() && !HasObjects(name), info.IsDir() && hidden:
		return nil, nil
	case info.IsDir() && !r.Recursive:
		r.Skipped = append(r.Skipped, name)
		return nil, nil
	case slices.ContainsFunc(above, func(dir fs.FileInfo) bool { return os.SameFile(dir, info) }):
		return nil, fmt.Errorf("%s: the link leads to a directory above it; remove the link", name)
	case info.IsDir():
		return r.directory(name, append(slices.Clip(above), info))
	case !info.Mode().IsRegular(): // a pipe could block forever
		return nil, fmt.Errorf("%s: expected a regular file", name)
	}
	return r.file(name)
}

func (r *Reader) file(name string) ([]resource.Part, error) {
	read := plain.ReadFile
	if r.ReadFile != nil {
		read = r.ReadFile
	}
	text, err := read(name)
	if err != nil {
		return nil, err
	}
	if r.bytes += len(text); r.bytes > api.SyncBytesMax && r.Recursive {
		return nil, errTooLarge
	}
	parts, err := resource.ObjectsToApply(text)
	if err == nil && len(parts) == 0 {
		err = errors.New("no objects found")
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	for i := range parts {
		parts[i].Place = name + ", " + parts[i].Place
	}
	return parts, nil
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
