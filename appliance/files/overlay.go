package files

import (
	"archive/tar"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"syscall"
	"time"

	"skerry.dev/skerry/appliance/plain"
)

// With these names a layer deletes files of lower layers (OCI image specification, layer.md, Whiteouts).
const whiteout, whiteoutAll = ".wh.", ".wh..wh..opq"

const (
	linksMax = 40 // in one path, as in Linux
	// overlayBytesMax limits the memory for the names of an image. It is enough for about two million files.
	overlayBytesMax = 512 << 20
	nodeBytes       = 200 // without the names
	pathBytesMax    = 4 << 10
)

// A place is an entry of a layer.
type place struct{ layer, entry int }

// A node is a file, a directory or a link of an image.
type node struct {
	mode     fs.FileMode
	layer    int         // the highest that has this name
	bytes    place       // of a regular file
	perm     fs.FileMode // see [entry]
	size     int64
	modified time.Time
	link     string           // of a symbolic link
	children map[string]*node // of a directory
}

// An overlay is the file system of an image without the content of the files. It implements [tree].
type overlay struct {
	root  *node
	bytes int
	// packed is the name of the directory if the only layer is an archive of ORAS, which has no whiteouts.
	packed string
}

func newOverlay() *overlay { return &overlay{root: newDirectory()} }

func newDirectory() *node { return &node{mode: fs.ModeDir, children: map[string]*node{}} }

// add applies an entry of a layer. The lower layers must be complete.
func (o *overlay) add(at place, head *tar.Header) error {
	dirName, name := path.Split(path.Clean("/" + head.Name))
	o.bytes += nodeBytes + len(head.Name) + len(head.Linkname)
	if o.bytes > overlayBytesMax || max(len(head.Name), len(head.Linkname)) > pathBytesMax {
		return plain.Limitf("the names of its files are over the limit of %s each, or %s together",
			plain.Bytes(pathBytesMax), plain.Bytes(overlayBytesMax))
	}
	if name == "" || head.Typeflag == tar.TypeXGlobalHeader {
		return nil
	}
	if o.packed != "" && !within(o.packed, path.Clean(head.Name)) {
		return fmt.Errorf("the archive has the name %q, which is outside of its directory", head.Name)
	}
	dir := o.directory(dirName, at.layer)
	if name == whiteoutAll && o.packed == "" {
		dir.dropBelow(at.layer)
		return nil
	}
	if gone, is := strings.CutPrefix(name, whiteout); is && o.packed == "" {
		if old := dir.children[gone]; old != nil && old.layer < at.layer {
			delete(dir.children, gone)
		}
		return nil
	}
	n := o.node(at, head, dir.children[name])
	n.layer, dir.children[name] = at.layer, n
	return nil
}

// node returns the node for an entry. old had its name before, or is nil.
func (o *overlay) node(at place, head *tar.Header, old *node) *node {
	switch head.Typeflag {
	case tar.TypeDir:
		if old != nil && old.mode.IsDir() {
			return old
		}
		return newDirectory()
	case tar.TypeReg, tar.TypeGNUSparse:
		n := &node{bytes: at, size: head.Size, modified: head.ModTime}
		if o.packed != "" {
			n.perm = head.FileInfo().Mode().Perm() | 0o600 // an interrupted download must open the file again
		}
		return n
	case tar.TypeSymlink:
		return &node{mode: fs.ModeSymlink, link: head.Linkname}
	case tar.TypeLink:
		if _, same, err := o.resolve(head.Linkname, false); err == nil && !same.mode.IsDir() {
			return new(*same)
		}
	}
	return &node{mode: fs.ModeIrregular}
}

// directory returns the directory with a clean path. It follows links to directories, and creates what is missing.
func (o *overlay) directory(name string, layer int) *node {
	dir, walked := o.root, ""
	for e := range strings.FieldsFuncSeq(name, func(c rune) bool { return c == '/' }) {
		walked += "/" + e
		next := dir.children[e]
		if next != nil && next.mode == fs.ModeSymlink {
			_, next, _ = o.resolve(walked, true) // nil if it leads to nothing
		}
		if next == nil || !next.mode.IsDir() {
			next = newDirectory()
			dir.children[e] = next
			o.bytes += nodeBytes
		}
		dir, next.layer = next, layer
	}
	return dir
}

// dropBelow removes from a directory what lower layers have put there.
func (n *node) dropBelow(layer int) {
	maps.DeleteFunc(n.children, func(_ string, child *node) bool { return child.layer < layer })
	for _, child := range n.children {
		child.dropBelow(layer)
	}
}

// resolve follows the symbolic links in name, and returns the path without links. If last is false, the last element
// may stay a link.
func (o *overlay) resolve(name string, last bool) (string, *node, error) {
	var names []string
	nodes := []*node{o.root}
	rest := strings.Split(name, "/")
	for links := 0; len(rest) > 0; {
		e, dir := rest[0], nodes[len(nodes)-1]
		rest = rest[1:]
		switch next := dir.children[e]; {
		case !dir.mode.IsDir():
			return "", nil, syscall.ENOTDIR
		case e == "", e == ".":
		case e == "..":
			up := max(0, len(names)-1)
			names, nodes = names[:up], nodes[:up+1]
		case next == nil:
			return "", nil, syscall.ENOENT
		case next.mode != fs.ModeSymlink, len(rest) == 0 && !last:
			names = append(names, e)
			nodes = append(nodes, next)
		case links == linksMax:
			return "", nil, syscall.ELOOP
		default:
			links = links + 1
			rest = append(strings.Split(next.link, "/"), rest...)
			if path.IsAbs(next.link) {
				names, nodes = nil, nodes[:1]
			}
		}
	}
	return "/" + strings.Join(names, "/"), nodes[len(nodes)-1], nil
}

func (o *overlay) find(name string) (entry, error) {
	found, n, err := o.resolve(name, true)
	if err != nil {
		return entry{}, err
	}
	return entry{path: found, mode: n.mode, size: n.size, modified: n.modified, perm: n.perm}, nil
}

func (o *overlay) list(dir string) ([]string, error) {
	_, n, err := o.resolve(dir, true)
	if err != nil {
		return nil, err
	}
	return slices.Sorted(maps.Keys(n.children)), nil
}

func (*overlay) leaves(_, _ string) bool { return false }
