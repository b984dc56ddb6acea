package layer

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"sync"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/plain"
)

// rereadsMax limits how often layers are opened for the content of links. Each link to the same file needs one read.
const rereadsMax = 64

// linkTargets reads the files that links lead to. A target can be anywhere in the image, so the first use reads the
// names in all layers.
type linkTargets struct {
	layers []ocispec.Descriptor
	open   Opener

	tree    *Tree   // nil before the first use
	stream  *stream // the layer of the last target, or nil
	at      Place   // of the last target
	rereads int
	failed  error // the first error in reading a layer
}

// index builds the tree, if that was not done before.
func (t *linkTargets) index() error {
	if t.tree != nil {
		return t.failed
	}
	t.tree = NewTree(treeBytesMax)
	for n, layer := range t.layers {
		t.failed = t.open.read(layer, func(e Entry) error { return t.tree.Add(n, e) })
		if t.failed != nil {
			break
		}
	}
	return t.failed
}

// list returns the paths of the regular files and symbolic links below dir. A broken link in dir gives no paths.
func (t *linkTargets) list(dir string) (names []string, err error) {
	if err := t.index(); err != nil {
		return nil, err
	}
	if _, n, broken := t.tree.Resolve(dir); broken == nil {
		names = appendFiles(nil, dir, n)
	}
	return names, nil
}

func appendFiles(names []string, dir string, n *Node) []string {
	for _, base := range n.Names() {
		name, child := path.Join(dir, base), n.children[base]
		if child.Kind == File || child.Kind == Symlink {
			names = append(names, name)
		}
		names = appendFiles(names, name, child)
	}
	return names
}

func (p Place) compare(q Place) int {
	return cmp.Or(cmp.Compare(p.Layer, q.Layer), cmp.Compare(p.Index, q.Index))
}

// sort orders paths by the place of their content, so that one read of a layer serves many of them.
func (t *linkTargets) sort(names []string) {
	places := map[string]Place{}
	for _, name := range names {
		if _, n, err := t.tree.Resolve(name); err == nil {
			places[name] = n.Content
		}
	}
	slices.SortStableFunc(names, func(a, b string) int { return places[a].compare(places[b]) })
}

// content returns the content of the file that a path leads to. It opens no layer until the result is read.
func (t *linkTargets) content(name string) io.Reader {
	return lazyReader(sync.OnceValues(func() (content io.Reader, err error) {
		if err := t.index(); err != nil {
			return nil, err
		}
		_, n, err := t.tree.Resolve(name)
		if err != nil || n.Kind != File { // not wrapped, because callers take ENOENT for a missing blob
			return nil, fmt.Errorf("the link %.200q does not lead to a regular file; correct the image", name)
		}
		content, t.failed = t.seek(n.Content)
		return content, t.failed
	}))
}

// seek returns the content of an entry. It continues in the open layer if it can.
func (t *linkTargets) seek(to Place) (io.Reader, error) {
	if t.stream == nil || to.Layer != t.at.Layer || to.Index <= t.at.Index {
		if err := t.reopen(to.Layer); err != nil {
			return nil, err
		}
	}
	t.at = to
	for {
		e, err := t.stream.next()
		if errors.Is(err, io.EOF) { // the first read had more entries
			return nil, cmp.Or(t.verify(), io.ErrUnexpectedEOF)
		}
		if err != nil || e.Index == to.Index {
			return e.Content, err
		}
	}
}

func (t *linkTargets) reopen(layer int) (err error) {
	if err := t.verify(); err != nil {
		return err
	}
	t.close()
	t.rereads++
	if t.rereads > rereadsMax {
		return plain.Limitf("its links are over the limit of %d reads of a layer; replace them with files", rereadsMax)
	}
	t.stream, err = t.open.stream(t.layers[layer])
	return err
}

// verify returns an error unless all content so far came from layers that match their digests.
func (t *linkTargets) verify() error {
	if t.failed != nil || t.stream == nil {
		return t.failed
	}
	if err := t.stream.verify(); err != nil {
		return fmt.Errorf("layer %s: %w", t.layers[t.at.Layer].Digest, err)
	}
	return nil
}

func (t *linkTargets) close() {
	if t.stream != nil {
		t.stream.close()
		t.stream = nil
	}
}

// A lazyReader reads from the result of a function, which must return the same reader each time.
type lazyReader func() (io.Reader, error)

// Read implements [io.Reader].
func (open lazyReader) Read(p []byte) (int, error) {
	r, err := open()
	if err != nil {
		return 0, err
	}
	return r.Read(p)
}
