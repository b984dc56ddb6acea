package inventory

import (
	"archive/tar"
	"bufio"
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"math"
	"path"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/scans/scan"
)

// A walker reads one layer.
type walker struct {
	dir     string // for temporary files
	left    budget
	buffers [nestingMax + 1][]byte

	files   map[string]*File // nil for a file that only replaces another
	removed []string
	build   Build
	owners  owners

	known, wanted scan.Links        // from the first attempt; for the second
	linked        map[string]*File  // by the names in known
	targets       map[string]string // of hard links
}

// Read reads a layer, which may be compressed. If it returns links, the caller must read the layer again with them. A
// fault of the layer gives a gap, and only a fault of this machine gives an error.
func Read(ctx context.Context, layer io.Reader, job scan.ReadJob, known scan.Links) (*Inventory, scan.Links, error) {
	return newWalker(job, known).read(ctx, layer)
}

func newWalker(job scan.ReadJob, known scan.Links) *walker {
	return &walker{
		dir: job.Inventories, files: map[string]*File{}, owners: newOwners(),
		known: known, wanted: scan.Links{}, linked: map[string]*File{}, targets: map[string]string{},
		left: budget{
			bytes: max(unpackedMin, ratioMax*job.Layer.Size), room: cmp.Or(job.Room, math.MaxInt64),
			entries: entriesMax, weight: WeightMax,
		},
	}
}

func (w *walker) read(ctx context.Context, layer io.Reader) (*Inventory, scan.Links, error) {
	var v Inventory
	switch err := w.walk(ctx, layer); {
	case Local(err):
		return nil, nil, err
	case err != nil:
		v.Gap = gapOf(err, scan.LayerDamaged)
	case len(w.wanted) > 0:
		return nil, w.wanted, nil
	}
	w.markOwned()
	for _, name := range slices.Sorted(maps.Keys(w.files)) {
		if f := w.files[name]; f == nil || f.Kind == Program && f.Owned {
			w.removed = append(w.removed, name)
		} else {
			v.Files = append(v.Files, *f)
		}
	}
	v.Removed, v.Build, v.Weight = w.removed, w.build, WeightMax-max(w.left.weight, 0)
	return &v, nil, nil
}

func (w *walker) walk(ctx context.Context, layer io.Reader) error {
	unpacked, err := bundle.Decompress(layer)
	if err != nil {
		return err
	}
	defer unpacked.Close()
	stream := metered{unpacked, &w.left}
	archive := tar.NewReader(stream)
	content := bufio.NewReader(archive)
	for empty := true; ; empty = false {
		h, err := archive.Next()
		if errors.Is(err, io.EOF) && empty {
			_, err = io.Copy(padding{}, stream)
			return err
		}
		if errors.Is(err, io.EOF) {
			_, err = io.Copy(io.Discard, stream) // the checksum is at the end
			return err
		}
		if err != nil {
			return err
		}
		w.left.entries--
		content.Reset(archive)
		if err := cmp.Or(w.visit(ctx, h, content), w.left.check()); err != nil {
			return err
		}
	}
}

// padding accepts only zeros. The image of a file system, such as EROFS, begins as an empty archive does.
type padding struct{}

func (padding) Write(p []byte) (int, error) {
	if slices.ContainsFunc(p, func(b byte) bool { return b != 0 }) {
		return 0, errors.New("it is not a tar archive")
	}
	return len(p), nil
}

func clean(name string) string { return path.Clean("/" + name)[1:] }

func (w *walker) visit(ctx context.Context, h *tar.Header, content *bufio.Reader) error {
	name := clean(h.Name)
	switch dir, base := path.Split(name); {
	case len(name) > pathMax:
		return plain.Limitf("a path has more than %d bytes", pathMax)
	case name == "" || base == ".wh." || h.Typeflag == tar.TypeXGlobalHeader:
	case base == ".wh..wh..opq":
		w.remove(clean(dir))
	case strings.HasPrefix(base, ".wh."):
		w.remove(dir + strings.TrimPrefix(base, ".wh."))
	case h.Typeflag == tar.TypeDir:
	case h.Typeflag == tar.TypeLink:
		w.link(name, clean(h.Linkname), h.Mode)
	case h.Typeflag == tar.TypeReg || h.Typeflag == tar.TypeGNUSparse || h.Typeflag == tar.TypeCont:
		return w.regular(ctx, name, h, content)
	default: // such as a symbolic link, which may have hard links, too
		w.put(name, linkedJar(name, h.Linkname))
		for _, link := range w.known[name] {
			w.linked[link] = nil
		}
	}
	return nil
}

func (w *walker) remove(name string) {
	w.left.weight -= pathWeight(name)
	w.removed = append(w.removed, name)
}

// put records a copy of what a file says.
func (w *walker) put(name string, f *File) {
	w.left.weight -= pathWeight(name)
	delete(w.targets, name)
	if f != nil {
		f = new(*f)
		f.Path = name
		w.left.weight -= f.weigh()
	}
	if w.left.weight >= 0 {
		w.files[name] = f
	}
}

// regular reads a file under its own name, and under those of its hard links.
func (w *walker) regular(ctx context.Context, name string, h *tar.Header, content *bufio.Reader) error {
	read := w.readerFor(name)
	if read == nil {
		read = programReader(ctx, name, h.Mode, content)
	}
	if read == nil && (executable(name, h.Mode) || w.files[name] != nil) {
		w.put(name, nil)
	}
	if read == nil && len(w.known[name]) == 0 {
		return nil
	}
	return w.hold(content, h.Size, 0, func(r *io.SectionReader) (err error) {
		for _, link := range w.known[name] {
			if w.linked[link], err = w.readerFor(link).file(link, r); err != nil {
				return err
			}
		}
		if read == nil {
			return nil
		}
		f, err := read.file(name, r)
		w.put(name, f)
		return err
	})
}

func (w *walker) link(name, target string, mode int64) {
	target = cmp.Or(w.targets[target], target)
	f, seen := w.files[target]
	if w.readerFor(name) != nil {
		if f, seen = w.linked[name]; !seen && w.known == nil {
			w.wanted[target] = append(w.wanted[target], name)
		}
	} else if !seen && !executable(name, mode) {
		return
	}
	if !seen {
		f = &File{Gap: &scan.Gap{Reason: scan.LayerDamaged, Message: "it is a hard link to a file that was not read"}}
	}
	w.put(name, f)
	w.targets[name] = target
}
