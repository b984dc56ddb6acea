package bundle

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/plain"
)

// A Bundle reads a bundle from a directory. It is safe for concurrent use.
type Bundle struct {
	Index Index
	dir   string
	blobs map[digest.Digest]Blob
}

var (
	_ Source = (*Bundle)(nil)
	_ Filer  = (*Bundle)(nil)
)

// Open opens the bundle in a directory, and checks that all parts exist with the right size. If trusted has keys and
// none of them has signed the bundle, Open returns [ErrSignature].
func Open(dir string, trusted Keys) (*Bundle, error) {
	x, err := readIndex(dir, trusted)
	if err != nil {
		return nil, err
	}
	var lacking []error
	for _, p := range x.Parts {
		info, err := os.Stat(filepath.Join(dir, p.Name))
		switch {
		case errors.Is(err, fs.ErrNotExist):
			err = fmt.Errorf("%s is missing: copy it into %s", p.Name, dir)
		case err == nil && info.Size() != p.Size:
			err = fmt.Errorf("%s has %d bytes instead of %d: copy it again", p.Name, info.Size(), p.Size)
		}
		lacking = append(lacking, err)
	}
	if err := errors.Join(lacking...); err != nil {
		return nil, err
	}
	return newBundle(dir, x), nil
}

// IsBundle reports whether a directory holds a bundle, even an incomplete one.
func IsBundle(dir string) bool {
	return slices.ContainsFunc([]string{IndexName, stateName, partName(0)}, func(name string) bool {
		_, err := os.Stat(filepath.Join(dir, name))
		return err == nil
	})
}

// DirOf returns the directory of the bundle to which the files belong. It returns false unless all files belong to one
// bundle.
func DirOf(files ...string) (dir string, is bool) {
	for i, file := range files {
		in := filepath.Dir(file)
		name := filepath.Base(file)
		part, _ := filepath.Match("part-[0-9][0-9][0-9][0-9].tar", name) // the pattern is valid
		if !part && !strings.HasPrefix(name, IndexName) && name != UpdateGraphName || i > 0 && in != dir {
			return "", false
		}
		dir = in
	}
	if dir == "" {
		return "", false
	}
	_, err := os.Stat(filepath.Join(dir, IndexName))
	return dir, err == nil
}

func newBundle(dir string, x Index) *Bundle {
	b := &Bundle{Index: x, dir: dir, blobs: make(map[digest.Digest]Blob, len(x.Blobs))}
	for _, blob := range x.Blobs {
		b.blobs[blob.Digest] = blob
	}
	return b
}

// Repositories implements [Source].
func (b *Bundle) Repositories() []Repository { return b.Index.Repositories }

// Made implements [Source].
func (b *Bundle) Made() time.Time { return b.Index.Created }

// Based reports whether the bundle leaves out blobs that the target registry is expected to have.
func (b *Bundle) Based() bool { return b.Index.Base != nil }

// Blobs implements [Source].
func (b *Bundle) Blobs() []Blob { return b.Index.Blobs }

// manifestBytesMax is the size of the largest manifest that registries accept.
const manifestBytesMax = 4 << 20

// Document implements [Source].
func (b *Bundle) Document(d digest.Digest) ([]byte, error) {
	blob, known := b.blobs[d]
	if !known || blob.Size > manifestBytesMax {
		return nil, fmt.Errorf("%s: there is no document %s in the bundle: %w", b.dir, d, fs.ErrNotExist)
	}
	payload := make([]byte, blob.Size)
	if err := readArchive(b.dir, b.Index.PartSize, payload, blob.Offset); err != nil {
		return nil, fmt.Errorf("%s: read %s: %w", b.dir, d, err)
	}
	if d.Algorithm().FromBytes(payload) != d {
		return nil, b.damage(blob)
	}
	return payload, nil
}

// Open implements [Source].
func (b *Bundle) Open(blob Blob) (io.ReadCloser, error) { return b.section(blob), nil }

// Sections implements [Filer].
func (b *Bundle) Sections(blob Blob) (all []Section) {
	dir, err := filepath.Abs(b.dir)
	if err != nil {
		return nil
	}
	for at, end := blob.Offset, blob.Offset+blob.Size; at < end; {
		part := int(at / b.Index.PartSize)
		in := at % b.Index.PartSize
		n := min(end-at, b.Index.PartSize-in)
		all = append(all, Section{Path: filepath.Join(dir, partName(part)), Offset: in, Size: n})
		at += n
	}
	return all
}

// streams is how many blobs are read at once. While the registry syncs one blob to its disk, the next ones are sent.
const streams = 4

// Streams implements [Source].
func (b *Bundle) Streams() int { return streams }

// Close implements [Source].
func (b *Bundle) Close() error { return nil }

func (b *Bundle) section(blob Blob) *sectionReader {
	return &sectionReader{
		dir: b.dir, partSize: b.Index.PartSize, start: blob.Offset, at: blob.Offset, end: blob.Offset + blob.Size,
	}
}

// readArchive fills p with the bytes of the archive that start at the offset at.
func readArchive(dir string, partSize int64, p []byte, at int64) error {
	s := sectionReader{dir: dir, partSize: partSize, at: at, end: at + int64(len(p))}
	_, err := io.ReadFull(&s, p)
	return errors.Join(err, s.Close())
}

// damage returns the error for a blob with wrong bytes. The error names the parts that hold the blob.
func (b *Bundle) damage(blob Blob) error {
	first := blob.Offset / b.Index.PartSize
	last := max(blob.Offset, blob.Offset+blob.Size-1) / b.Index.PartSize
	names := partName(int(first))
	if first != last {
		names = fmt.Sprintf("%s to %s", names, partName(int(last)))
	}
	return fmt.Errorf("blob %s is corrupt, in %s: skerry bundle verify %s tells which parts to copy again",
		blob.Digest, names, plain.Command(b.dir))
}

// A sectionReader reads a range of the archive, which may span several parts.
type sectionReader struct {
	dir      string
	partSize int64
	start    int64
	at, end  int64
	file     *os.File // the part that holds at; nil until the first read from that part
}

// Read implements [io.Reader].
func (s *sectionReader) Read(p []byte) (int, error) {
	if s.at >= s.end {
		return 0, io.EOF
	}
	inPart := s.at % s.partSize
	if s.file == nil {
		f, err := os.Open(filepath.Join(s.dir, partName(int(s.at/s.partSize))))
		if err != nil {
			return 0, err
		}
		s.file = f
	}
	n, err := s.file.ReadAt(p[:min(int64(len(p)), s.end-s.at, s.partSize-inPart)], inPart)
	s.at += int64(n)
	if errors.Is(err, io.EOF) && n == 0 {
		return 0, fmt.Errorf("%s is truncated: %w", s.file.Name(), io.ErrUnexpectedEOF)
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	if s.at%s.partSize == 0 && s.at < s.end {
		err = errors.Join(err, s.Close())
	}
	return n, err
}

// Seek implements [io.Seeker].
func (s *sectionReader) Seek(offset int64, whence int) (int64, error) {
	switch whence {
	case io.SeekCurrent:
		offset += s.at - s.start
	case io.SeekEnd:
		offset += s.end - s.start
	}
	if offset < 0 {
		return 0, fs.ErrInvalid
	}
	s.at = s.start + offset
	return offset, s.Close()
}

// Close implements [io.Closer].
func (s *sectionReader) Close() error {
	if s.file == nil {
		return nil
	}
	f := s.file
	s.file = nil
	return f.Close()
}
