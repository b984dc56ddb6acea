package layer

import (
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"syscall"
	"time"

	"skerry.dev/skerry/appliance/plain"
)

const (
	linksMax  = 40  // in one path, as in Linux
	nodeBytes = 200 // without the names
)

// A Place identifies an entry of an image by the number of its layer and its [Entry.Index].
type Place struct{ Layer, Index int }

// A Node is a name in a [Tree]. A hard link is a copy of its target, or [Special] if it has no valid target.
type Node struct {
	Kind Kind // File, Dir, Symlink or Special

	// These fields are only set for a regular file.
	Perm     fs.FileMode
	Content  Place
	Size     int64
	Modified time.Time

	layer    int              // the highest that has this name
	opaque   int              // a directory has nothing from the layers below this one
	target   string           // of a symbolic link
	children map[string]*Node // of a directory
}

func newDirectory() *Node { return &Node{Kind: Dir, children: map[string]*Node{}} }

// Names returns the sorted names in a directory.
func (n *Node) Names() []string { return slices.Sorted(maps.Keys(n.children)) }

// dropLower removes from a directory what layers below the given one have put at a name, or below that name.
func (n *Node) dropLower(name string, layer int) {
	switch child := n.children[name]; {
	case child == nil:
	case child.layer < layer:
		delete(n.children, name)
	default:
		child.makeOpaque(layer)
	}
}

// makeOpaque removes from a directory everything that layers below the given one have put there.
func (n *Node) makeOpaque(layer int) {
	if n.opaque == layer { // so repeated markers cost no time
		return
	}
	n.opaque = layer
	for name := range n.children {
		n.dropLower(name, layer)
	}
}

// A Tree is the file system of an image, without the content of the files.
type Tree struct {
	root            *Node
	bytes, bytesMax int
}

// NewTree returns an empty tree that may use about bytesMax bytes of memory.
func NewTree(bytesMax int) *Tree { return &Tree{root: newDirectory(), bytesMax: bytesMax} }

// Add applies an entry. Layers are numbered from 0, and the lower ones must be complete. If the tree is full, Add
// returns an error that matches [plain.ErrLimit].
func (t *Tree) Add(layer int, e Entry) error {
	t.bytes += nodeBytes + len(e.Name) + len(e.Target)
	if t.bytes > t.bytesMax {
		return plain.Limitf("the names of its files are over the limit of %s", plain.Bytes(t.bytesMax))
	}
	parent, base := path.Split(e.Name)
	switch e.Kind {
	case Dir:
		t.makeDirectory(e.Name, layer)
	case Opaque:
		t.makeDirectory(e.Name, layer).makeOpaque(layer)
	case Whiteout:
		t.makeDirectory(parent, layer).dropLower(base, layer)
	case File, Symlink, HardLink, Special:
		n := t.leaf(layer, e)
		n.layer = layer
		t.makeDirectory(parent, layer).children[base] = n
	}
	return nil
}

// leaf returns a new node for an entry that is not a directory.
func (t *Tree) leaf(layer int, e Entry) *Node {
	if e.Kind == File {
		h := e.Header
		return &Node{
			Kind: File, Content: Place{layer, e.Index}, Size: h.Size, Modified: h.ModTime, Perm: h.FileInfo().Mode().Perm(),
		}
	}
	if e.Kind != HardLink {
		return &Node{Kind: e.Kind, target: strings.Clone(e.Target)} // the original may be a part of a large header
	}
	if same := t.lookup(e.Target); same != nil && same.Kind != Dir {
		return new(*same)
	}
	return &Node{Kind: Special}
}

// makeDirectory returns the directory with a clean path. It replaces each element that is not a directory.
func (t *Tree) makeDirectory(name string, layer int) *Node {
	dir := t.root
	for element := range strings.FieldsFuncSeq(name, func(c rune) bool { return c == '/' }) {
		next := dir.children[element]
		if next == nil || next.Kind != Dir {
			next = newDirectory()
			dir.children[element] = next
			t.bytes += nodeBytes
		}
		next.layer = layer
		dir = next
	}
	return dir
}

// nearest returns the node with a clean path, or else its nearest parent that exists. It follows no links.
func (t *Tree) nearest(name string) (n *Node, exact bool) {
	n = t.root
	for element := range strings.SplitSeq(name, "/") {
		next := n.children[element]
		if next == nil {
			return n, name == ""
		}
		n = next
	}
	return n, true
}

// lookup returns the node with a clean path, or nil. It follows no links.
func (t *Tree) lookup(name string) *Node {
	if n, exact := t.nearest(name); exact {
		return n
	}
	return nil
}

// Resolve follows all symbolic links in name. It returns the path without links, in the form of [Clean], and its node.
// Its errors are ENOENT, ENOTDIR and ELOOP.
func (t *Tree) Resolve(name string) (string, *Node, error) { return t.resolve(name, false) }

// resolve is [Tree.Resolve]. With assumeDirs, a missing element counts as an empty directory.
func (t *Tree) resolve(name string, assumeDirs bool) (string, *Node, error) {
	var names []string
	nodes := []*Node{t.root}
	assumed := &Node{Kind: Dir}
	rest := strings.Split(name, "/")
	for links := 0; len(rest) > 0; {
		element, dir := rest[0], nodes[len(nodes)-1]
		rest = rest[1:]
		next := dir.children[element]
		if next == nil && assumeDirs {
			next = assumed
		}
		switch {
		case dir.Kind != Dir:
			return "", nil, syscall.ENOTDIR
		case element == "", element == ".":
		case element == "..":
			up := max(0, len(names)-1)
			names, nodes = names[:up], nodes[:up+1]
		case next == nil:
			return "", nil, syscall.ENOENT
		case next.Kind != Symlink:
			names = append(names, element)
			nodes = append(nodes, next)
		case links == linksMax:
			return "", nil, syscall.ELOOP
		default:
			links++
			rest = append(strings.Split(next.target, "/"), rest...)
			if path.IsAbs(next.target) {
				names, nodes = nil, nodes[:1]
			}
		}
	}
	return strings.Join(names, "/"), nodes[len(nodes)-1], nil
}
