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
	"slices"

	"skerry.dev/skerry/appliance/oci/layer"
	"skerry.dev/skerry/appliance/scans/scan"
)

// A walker reads one layer.
type walker struct {
	dir     string // for temporary files
	left    budget
	buffers [nestingMax + 1][]byte

	files  map[string]*File // only those that say something; the mask hides what the others replace
	build  Build
	owners fileOwners

	classRoots map[string]bool // the directories whose loose Java classes are listed

	mask               layer.MaskBuilder
	maskBytes, settled int // its size now, and after its last compaction

	known, wanted scan.Links        // from the first attempt; for the second
	linked        map[string]*File  // by the names in known
	targets       map[string]string // of hard links
}

// Read reads a layer, which may be compressed. If it returns links, the caller must read the layer again with them. A
// fault of the layer gives a gap, and only a fault of this machine gives an error.
func Read(ctx context.Context, blob io.Reader, job scan.ReadJob, known scan.Links) (*Inventory, scan.Links, error) {
	return newWalker(job, known).read(ctx, blob)
}

func newWalker(job scan.ReadJob, known scan.Links) *walker {
	return &walker{
		dir: job.Inventories, files: map[string]*File{}, owners: newFileOwners(), classRoots: map[string]bool{},
		known: known, wanted: scan.Links{}, linked: map[string]*File{}, targets: map[string]string{},
		left: budget{
			bytes: max(unpackedMin, ratioMax*job.Layer.Size), room: cmp.Or(job.Room, math.MaxInt64),
			entries: entriesMax, weight: WeightMax,
		},
	}
}

func (w *walker) read(ctx context.Context, blob io.Reader) (*Inventory, scan.Links, error) {
	var v Inventory
	switch err := w.walk(ctx, blob); {
	case Local(err):
		return nil, nil, err
	case err != nil:
		v.Gap = gapOf(err, scan.LayerDamaged)
	case len(w.wanted) > 0:
		return nil, w.wanted, nil
	}
	w.markOwned()
	for _, name := range slices.Sorted(maps.Keys(w.files)) {
		v.Files = append(v.Files, *w.files[name])
	}
	v.Mask = w.compactMask()
	v.Installs = w.installsElsewhere()
	v.Build, v.Weight = w.build, WeightMax-max(w.left.weight, 0)
	return &v, nil, nil
}

func (w *walker) walk(ctx context.Context, blob io.Reader) error {
	unpacked, err := layer.Decompress(blob)
	if err != nil {
		return err
	}
	defer unpacked.Close()
	stream := meteredReader{unpacked, &w.left}
	content := bufio.NewReader(nil)
	var rest io.Writer = zeroChecker{}
	for e, err := range layer.Entries(stream, layer.Options{LinkBytesMax: WeightMax, ManyLinks: true}) {
		if err != nil {
			return err
		}
		rest = io.Discard
		w.left.entries--
		content.Reset(e.Content)
		if err := cmp.Or(w.visit(ctx, e, content), w.left.check()); err != nil {
			return err
		}
	}
	_, err = io.Copy(rest, stream) // the checksum is at the end
	return err
}

// zeroChecker accepts only zeros. The image of a file system, such as EROFS, begins as an empty archive does.
type zeroChecker struct{}

func (zeroChecker) Write(p []byte) (int, error) {
	if slices.ContainsFunc(p, func(b byte) bool { return b != 0 }) {
		return 0, errors.New("it is not a tar archive")
	}
	return len(p), nil
}

func (w *walker) visit(ctx context.Context, e layer.Entry, content *bufio.Reader) error {
	w.addToMask(e)
	switch e.Kind {
	case layer.Whiteout, layer.Opaque:
	case layer.Dir:
		w.put(e.Name, nil)
	case layer.HardLink:
		w.link(e.Name, e.Target)
	case layer.File:
		return w.readRegular(ctx, e.Name, e.Header, content)
	case layer.Symlink, layer.Special: // these can also have hard links
		w.put(e.Name, linkedJar(e.Name, e.Target))
		for _, link := range w.known[e.Name] {
			w.linked[link] = nil
		}
	}
	return nil
}

func (w *walker) addToMask(e layer.Entry) {
	const repeatedMax = 4 << 20 // the parents of an entry are repeated if the archive is not sorted
	grown := w.mask.Add(e.Kind, e.Name)
	w.left.weight -= grown
	if w.maskBytes += grown; w.maskBytes > w.settled+repeatedMax {
		w.compactMask()
	}
}

// compactMask returns the mask, and gives the weight of its repeated paths back to the budget.
func (w *walker) compactMask() layer.Mask {
	mask := w.mask.Mask()
	w.settled = 8 * len(mask)
	w.left.weight += w.maskBytes - w.settled
	w.maskBytes = w.settled
	return mask
}

// put records a copy of what a file says, instead of an earlier entry with the same name. f may be nil.
func (w *walker) put(name string, f *File) {
	delete(w.files, name)
	delete(w.targets, name)
	if f == nil {
		return
	}
	f = new(*f)
	f.Path = name
	if w.left.weight -= pathWeight(name) + f.weigh(); w.left.weight >= 0 {
		w.files[name] = f
	}
}

// readRegular reads a file under its own name, and under those of its hard links.
func (w *walker) readRegular(ctx context.Context, name string, h *tar.Header, content *bufio.Reader) error {
	read := w.parserFor(name)
	if read == nil && h.Size <= max(inMemoryMax, min(zipBytesMax, w.left.room)) {
		read = zipParser(name, content)
	}
	if read == nil {
		read = programParser(ctx, name, h.Mode, content)
	}
	if read == nil {
		w.put(name, w.unreadFile(name, content))
	}
	if read == nil && len(w.known[name]) == 0 {
		return nil
	}
	return w.spool(content, h.Size, 0, func(r *io.SectionReader) (err error) {
		for _, link := range w.known[name] {
			if w.linked[link], err = w.parserFor(link).file(link, r); err != nil {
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

func (w *walker) link(name, target string) {
	target = cmp.Or(w.targets[target], target)
	f := w.files[target]
	if w.parserFor(name) != nil {
		f = w.linkedFile(name, target)
	}
	w.put(name, f)
	if f != nil {
		w.targets[name] = target
	}
}

// linkedFile returns what a hard link says under its own name. The first attempt only notes that it needs the content.
func (w *walker) linkedFile(name, target string) *File {
	if f, seen := w.linked[name]; seen {
		return f
	}
	if w.known == nil {
		w.wanted[target] = append(w.wanted[target], name)
	}
	return &File{Gap: &scan.Gap{Reason: scan.LayerDamaged, Message: "it is a hard link to a file that was not read"}}
}
