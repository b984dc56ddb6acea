package layer

import (
	"archive/tar"
	"cmp"
	"errors"
	"fmt"
	"io"
	"iter"
	"path"
	"strings"

	"skerry.dev/skerry/appliance/plain"
)

// With these file names, a layer deletes files of lower layers (OCI image specification, layer.md, Whiteouts).
const (
	whiteoutPrefix = ".wh."
	opaqueMarker   = ".wh..wh..opq"
)

const (
	pathBytesMax = 4 << 10  // as in Linux
	treeBytesMax = 64 << 20 // enough for about 250,000 names
)

// A Kind says what an entry does.
type Kind uint8

// These are the kinds of entries.
const (
	File Kind = iota
	Dir
	Symlink
	HardLink
	Special  // a device or a pipe
	Whiteout // deletes the name from lower layers
	Opaque   // deletes the content of the directory from lower layers
)

// An Entry is one change that a layer makes.
type Entry struct {
	Kind Kind
	// Name is the path that changes, in the form of [Clean]. It is empty only for an opaque root directory.
	Name string
	// Target is the text of a symbolic link, or the Name of a hard link's target.
	Target  string
	Index   int // the position in the archive, from 0
	Header  *tar.Header
	Content io.Reader // valid until the next entry
}

// Options configure [Entries].
type Options struct {
	// NoWhiteouts is for an ordinary archive, in which no file name has a special meaning.
	NoWhiteouts bool
	// LinkBytesMax limits the memory for the symbolic links of the layer. 0 means 64 MiB.
	LinkBytesMax int
	// ManyLinks keeps only a hash of each further symbolic link once half of that memory is used. Only a path through
	// such a link then reaches the limit. The caller must limit the number of entries.
	ManyLinks bool
}

// Clean returns a path without a leading slash, and without . and .. elements. The root directory is "".
func Clean(name string) string { return path.Clean("/" + name)[1:] }

// Entries yields the entries of an uncompressed layer, and ends after the first error. It skips entries that change no
// file. If a path is too long or there are too many symbolic links, the error matches [plain.ErrLimit].
func Entries(archive io.Reader, o Options) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		r := newReader(archive, o)
		for {
			e, err := r.next()
			if errors.Is(err, io.EOF) || !yield(e, err) || err != nil {
				return
			}
		}
	}
}

// A reader turns tar headers into entries.
type reader struct {
	archive   *tar.Reader
	whiteouts bool
	headers   int   // read so far
	skipped   int   // headers that changed no file
	links     *Tree // the symbolic links so far, because later paths can lead through them

	unlisted map[uint64]struct{} // the hashes of the symbolic links that links lacks; nil without ManyLinks
}

func newReader(archive io.Reader, o Options) *reader {
	r := &reader{
		archive: tar.NewReader(archive), whiteouts: !o.NoWhiteouts, links: NewTree(cmp.Or(o.LinkBytesMax, treeBytesMax)),
	}
	if o.ManyLinks {
		r.unlisted = map[uint64]struct{}{}
	}
	return r
}

// skippedMax limits the headers that change no file, because the limits of callers do not see them.
const skippedMax = 10_000

// next returns the next entry, or [io.EOF].
func (r *reader) next() (Entry, error) {
	for r.skipped < skippedMax {
		h, err := r.archive.Next()
		if err != nil && !errors.Is(err, tar.ErrInsecurePath) { // Clean makes each path safe
			return Entry{}, err
		}
		r.headers++
		e, err := r.parse(h)
		if err != nil {
			return Entry{}, err
		}
		if e.Name != "" || e.Kind == Opaque {
			return e, r.trackLinks(e)
		}
		r.skipped++
	}
	return Entry{}, plain.Limitf("the entries without a file name are over the limit of %d", skippedMax)
}

// parse returns the entry for a header. If the header changes no file, the entry has no name.
func (r *reader) parse(h *tar.Header) (e Entry, err error) {
	if h.Typeflag == tar.TypeXGlobalHeader {
		return Entry{}, nil
	}
	if err := cmp.Or(checkLength(h.Name), checkLength(h.Linkname)); err != nil {
		return Entry{}, err
	}
	e = Entry{Kind: kindOf(h), Target: h.Linkname, Index: r.headers - 1, Header: h, Content: r.archive}
	if e.Name, err = r.locate(h.Name); err != nil {
		return Entry{}, err
	}
	dir, base := path.Split(e.Name)
	deleted, isWhiteout := strings.CutPrefix(base, whiteoutPrefix)
	switch {
	case !isWhiteout || !r.whiteouts:
	case base == opaqueMarker:
		e.Kind, e.Name = Opaque, Clean(dir)
	case Clean(deleted) == "": // such as ".wh..", which must not delete the directory
		return Entry{}, nil
	default:
		e.Kind, e.Name = Whiteout, dir+deleted
	}
	if e.Kind == HardLink {
		e.Target, err = r.locate(h.Linkname)
	}
	return e, err
}

func kindOf(h *tar.Header) Kind {
	switch h.Typeflag {
	case tar.TypeReg, tar.TypeGNUSparse, tar.TypeCont:
		return File
	case tar.TypeDir:
		return Dir
	case tar.TypeSymlink:
		return Symlink
	case tar.TypeLink:
		return HardLink
	}
	return Special
}

func checkLength(name string) error {
	if len(name) > pathBytesMax {
		return plain.Limitf("a path is over the limit of %s", plain.Bytes(pathBytesMax))
	}
	return nil
}

// locate cleans a path, and follows the layer's symbolic links in its parents.
func (r *reader) locate(name string) (string, error) {
	name = strings.Clone(Clean(name)) // so a stored name does not keep a longer original in memory
	if n, exact := r.links.nearest(name); exact || n.Kind != Symlink {
		return name, r.checkParents(name)
	}
	dir, _, err := r.links.resolve(path.Dir(name), true)
	if err != nil {
		return "", fmt.Errorf("%.200q: %w", name, err)
	}
	name = path.Join(dir, path.Base(name))
	return name, cmp.Or(checkLength(name), r.checkParents(name))
}

// checkParents returns an error if a path leads through an unlisted link, whose target is not known.
func (r *reader) checkParents(name string) error {
	if len(r.unlisted) == 0 {
		return nil
	}
	for length, hash := range pathHashes(name) {
		if _, is := r.unlisted[hash]; is && length < len(name) {
			return plain.Limitf("%.200q leads through one of too many symbolic links", name)
		}
	}
	return nil
}

// trackLinks records an entry if it adds a symbolic link, or may replace one.
func (r *reader) trackLinks(e Entry) error {
	if r.unlisted != nil && r.links.bytes > r.links.bytesMax/2 && r.links.lookup(e.Name) == nil {
		r.trackUnlisted(e)
		return nil
	}
	if e.Kind == Symlink || r.links.lookup(e.Name) != nil || e.Kind == HardLink && r.links.lookup(e.Target) != nil {
		return r.links.Add(0, e)
	}
	return nil
}

func (r *reader) trackUnlisted(e Entry) {
	switch {
	case e.Kind == Symlink, e.Kind == HardLink && r.isLink(e.Target):
		r.unlisted[pathHash(e.Name)] = struct{}{}
	case e.Kind != Whiteout && e.Kind != Opaque:
		delete(r.unlisted, pathHash(e.Name))
	}
}

func (r *reader) isLink(name string) bool {
	_, unlisted := r.unlisted[pathHash(name)]
	n := r.links.lookup(name)
	return unlisted || n != nil && n.Kind == Symlink
}
