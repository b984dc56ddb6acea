package layer

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/plain"
)

const (
	namesBytesMax = 16 << 20 // of the whiteouts and the selected names in one layer
	maskBytesMax  = 64 << 20 // of all layers
)

// ErrLastLayer is a result for the function that [Files] calls. Files then stops at the end of the layer.
var ErrLastLayer = fmt.Errorf("skip the lower layers: %w", fs.SkipAll)

// Files calls each for the regular files and links below dir, as a container would see them. The lowest layer comes
// first in layers, but is read last. each may return [fs.SkipAll] or [ErrLastLayer] to stop early.
//
// The content of a link is that of its target. Reading it fails unless the target is a regular file. Like [fs.WalkDir],
// Files follows links to directories only in dir itself.
//
// Files opens a layer once, and opens none below a layer that replaces dir. Only following a link costs more reads. A
// layer is compared with its digest after each has seen its files, so the caller must drop them if Files fails.
func Files(layers []ocispec.Descriptor, open Opener, dir string, each func(string, io.Reader) error) error {
	w := fileWalker{dir: Clean(dir), each: each, targets: linkTargets{layers: layers, open: open}}
	defer w.targets.close()
	for _, layer := range slices.Backward(layers) {
		w.current = walkedLayer{seen: NewTree(treeBytesMax)}
		err := open.read(layer, w.visit)
		if err == nil {
			err = w.deliverLinks()
		}
		if err != nil && !errors.Is(err, fs.SkipAll) {
			return err
		}
		w.upper = w.masked.Mask()
		if _, covered := w.upper.find(w.dir); covered || w.current.last || err != nil {
			break
		}
	}
	return w.targets.verify()
}

// A fileWalker is the state of [Files].
type fileWalker struct {
	dir     string
	each    func(string, io.Reader) error
	targets linkTargets

	upper     Mask        // of the layers above the current one
	masked    MaskBuilder // includes the current layer
	maskBytes int
	current   walkedLayer
}

// A walkedLayer is the state of a walk within one layer.
type walkedLayer struct {
	seen      *Tree // the entries above, at and below dir
	nameBytes int
	links     []string // the visible links below dir
	dirIsLink bool     // dir or one of its parents is a visible link
	last      bool     // each has returned ErrLastLayer
}

// below reports whether name is inside the directory dir.
func below(dir, name string) bool { return dir == "" || strings.HasPrefix(name, dir+"/") }

func (w *fileWalker) visit(e Entry) error {
	inside := below(w.dir, e.Name)
	deletes := e.Kind == Whiteout || e.Kind == Opaque
	if !inside && !deletes && e.Name != w.dir && !below(e.Name, w.dir) {
		return nil
	}
	if err := w.mask(e); err != nil || deletes {
		return err
	}
	if err := w.current.addUnique(e); err != nil {
		return err
	}
	isLink := e.Kind == Symlink || e.Kind == HardLink
	switch {
	case w.upper.Hides(e.Name):
	case isLink && inside:
		w.current.links = append(w.current.links, e.Name)
	case isLink:
		w.current.dirIsLink = true
	case e.Kind == File && inside:
		return w.deliver(e.Name, e.Content)
	}
	return nil
}

// mask records what an entry hides in lower layers.
func (w *fileWalker) mask(e Entry) error {
	w.current.nameBytes += len(e.Name)
	w.maskBytes += w.masked.Add(e.Kind, e.Name)
	if w.current.nameBytes > namesBytesMax || w.maskBytes > maskBytesMax {
		return plain.Limitf("the names of files are over the limit of %s for a layer, or %s for the image",
			plain.Bytes(namesBytesMax), plain.Bytes(maskBytesMax))
	}
	return nil
}

// addUnique returns an error if an entry replaces another of the same layer. The image specification forbids that, and
// the caller of Files may have used the first entry already.
func (l *walkedLayer) addUnique(e Entry) error {
	if n, exact := l.seen.nearest(e.Name); n.Kind != Dir || exact && e.Kind != Dir {
		return fmt.Errorf("%.200q replaces another entry of the same layer; build the image again", e.Name)
	}
	return l.seen.Add(0, e)
}

func (w *fileWalker) deliver(name string, content io.Reader) error {
	err := w.each(name, content)
	if errors.Is(err, ErrLastLayer) {
		w.current.last = true
		return nil
	}
	return err
}

// deliverLinks delivers the files that the links of the current layer lead to.
func (w *fileWalker) deliverLinks() (err error) {
	names := w.current.links
	if w.current.dirIsLink {
		if names, err = w.targets.list(w.dir); err != nil {
			return err
		}
	}
	sorted := false
	for i := range names {
		if !sorted && w.targets.tree != nil {
			w.targets.sort(names[i:])
			sorted = true
		}
		if err := w.deliver(names[i], w.targets.content(names[i])); err != nil {
			return err
		}
	}
	return nil
}
