package inventory

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"

	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/scans/scan"
)

const (
	// WeightMax limits the weight of an inventory, so that no layer can exhaust the process that matches all images.
	WeightMax = 64 << 20

	entriesMax  = 5_000_000
	unpackedMin = 16 << 30 // any layer may unpack to this size, with the archives in it
	ratioMax    = 20       // a large layer may unpack to this multiple of its size
	fileMax     = 4 << 30  // of a program, an archive or a database
	textMax     = 64 << 20
	nestingMax  = 5 // of jars
	fieldMax    = 512
	inMemoryMax = 4 << 20 // larger files go to the disk
)

// A budget is what a layer may still use.
type budget struct {
	bytes, room     int64
	entries, weight int
}

// check returns an error that matches [plain.ErrLimit] if the layer has used too much.
func (b *budget) check() error {
	switch {
	case b.bytes < 0:
		return plain.Limitf("it unpacks to too many bytes")
	case b.entries < 0:
		return plain.Limitf("it has too many files")
	case b.weight < 0:
		return plain.Limitf("it has too many packages and programs")
	}
	return nil
}

// A meteredReader takes its bytes from a budget.
type meteredReader struct {
	from io.Reader
	left *budget
}

func (m meteredReader) Read(p []byte) (int, error) {
	if err := m.left.check(); err != nil {
		return 0, err
	}
	n, err := m.from.Read(p)
	m.left.bytes -= int64(n)
	return n, err
}

func pathWeight(name string) int { return 64 + len(name) }

// weigh cuts the texts of a file to their limit, frees them from the content that they are part of, and returns the
// weight of the file.
func (f *File) weigh() int {
	weight := 200
	keep := func(texts ...*string) {
		for _, text := range texts {
			*text = clip(*text)
			weight += 20 + len(*text)
		}
	}
	keep(&f.Facts.Family, &f.Facts.Version)
	if f.Gap != nil {
		keep(&f.Gap.Message)
	}
	for i := range f.Components {
		keep(&f.Components[i])
	}
	for i := range f.Packages {
		p := &f.Packages[i]
		keep(&p.Name, &p.Version, &p.Source, &p.SourceVersion, &p.Arch, &p.Module, &p.Vendor, &p.Inner)
		keep(&p.Clues.Aliases, &p.Clues.Group, &p.Clues.Origins)
	}
	return weight
}

func clip(text string) string { return strings.Clone(text[:min(len(text), fieldMax)]) }

// spool gives use random access to the next size bytes of r. Files that are held at once must differ in depth.
func (w *walker) spool(r io.Reader, size int64, depth int, use func(*io.SectionReader) error) error {
	switch {
	case size < 0 || size > fileMax:
		return plain.Limitf("a file has more than %d GiB", fileMax>>30)
	case size <= inMemoryMax:
		if w.buffers[depth] == nil {
			w.buffers[depth] = make([]byte, inMemoryMax)
		}
		if _, err := io.ReadFull(r, w.buffers[depth][:size]); err != nil {
			return err
		}
		return use(io.NewSectionReader(bytes.NewReader(w.buffers[depth]), 0, size))
	case size > w.left.room:
		return fmt.Errorf("%w: a file in a layer needs %d MiB", scan.ErrRoom, size>>20)
	}
	w.left.room -= size
	defer func() { w.left.room += size }()
	f, err := os.CreateTemp(w.dir, ".file")
	if err != nil {
		return err
	}
	defer f.Close()
	if err := os.Remove(f.Name()); err != nil { // so a crash leaves nothing
		return err
	}
	if _, err := io.CopyN(f, r, size); err != nil {
		return err
	}
	held := &spoolFile{file: f}
	err = use(io.NewSectionReader(held, 0, size))
	return cmp.Or(held.failed, err)
}

// A spoolFile remembers a fault of the disk, which a parser may take for an unknown format.
type spoolFile struct {
	file   *os.File
	failed error
}

func (f *spoolFile) ReadAt(p []byte, offset int64) (int, error) {
	n, err := f.file.ReadAt(p, offset)
	if Local(err) {
		f.failed = err
	}
	return n, err
}

// Local reports whether an error is a fault of this machine, which says nothing about the layer.
func Local(err error) bool {
	_, ofDisk := errors.AsType[*fs.PathError](err)
	return ofDisk || errors.Is(err, scan.ErrRoom)
}

// gapOf returns the gap for an error. It has the given reason, unless a limit is the cause.
func gapOf(err error, reason scan.Reason) *scan.Gap {
	if errors.Is(err, plain.ErrLimit) {
		reason = scan.OverLimit
	}
	return &scan.Gap{Reason: reason, Message: clip(err.Error())}
}
