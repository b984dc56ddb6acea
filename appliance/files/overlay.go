package files

import (
	"fmt"
	"io/fs"
	"path"

	"skerry.dev/skerry/appliance/oci/layer"
)

// overlayBytesMax limits the memory for the names of an image. It is enough for about two million files.
const overlayBytesMax = 512 << 20

// An overlay is the file system of an image without the content of the files. It implements [tree].
type overlay struct {
	names *layer.Tree
	// packed is the name of the directory if the only layer is an archive of ORAS, which has no whiteouts.
	packed string
}

// add applies an entry of the layer with a number. The lower layers must be complete.
func (o overlay) add(number int, e layer.Entry) error {
	if o.packed != "" && (!within(o.packed, path.Clean(e.Header.Name)) || !within(o.packed, e.Name)) {
		return fmt.Errorf("the archive has the name %q, which is outside of its directory", e.Header.Name)
	}
	return o.names.Add(number, e)
}

func (o overlay) find(name string) (entry, error) {
	found, n, err := o.names.Resolve(name)
	if err != nil {
		return entry{}, err
	}
	e := entry{path: "/" + found, size: n.Size, modified: n.Modified}
	switch {
	case n.Kind == layer.Dir:
		e.mode = fs.ModeDir
	case n.Kind != layer.File:
		e.mode = fs.ModeIrregular
	case o.packed != "":
		e.perm = n.Perm | 0o600 // an interrupted download must open the file again
	}
	return e, nil
}

func (o overlay) list(dir string) ([]string, error) {
	_, n, err := o.names.Resolve(dir)
	if err != nil {
		return nil, err
	}
	return n.Names(), nil
}

func (overlay) leaves(_, _ string) bool { return false }
