package archive

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"skerry.dev/skerry/appliance/airgap/bundle"
)

// A volume is an uncompressed archive on the disk. It may consist of several files or parts of files, which are read as
// one.
type volume struct {
	nesting
	pieces []bundle.Section
	size   int64
}

// newVolume returns the volume that consists of some files. None of them may be in a stream.
func newVolume(parts []*file, in nesting) *volume {
	v := &volume{nesting: in}
	for _, f := range parts {
		for _, piece := range f.from.sections(f) {
			v.pieces = append(v.pieces, piece)
			v.size += piece.Size
		}
	}
	return v
}

// openAll opens the whole volume.
func (v *volume) openAll() *rangeReader { return &rangeReader{volume: v, end: v.size} }

// open implements fileSource.
func (v *volume) open(f *file) (io.ReadCloser, error) {
	return &rangeReader{volume: v, start: f.offset, at: f.offset, end: f.offset + f.size}, nil
}

// sections implements fileSource.
func (v *volume) sections(f *file) (all []bundle.Section) {
	at, end := f.offset, f.offset+f.size
	for _, p := range v.pieces {
		if n := min(p.Size, end) - at; n > 0 {
			all = append(all, bundle.Section{Path: p.Path, Offset: p.Offset + at, Size: n})
			at += n
		}
		at, end = at-p.Size, end-p.Size
	}
	return all
}

// A rangeReader reads a part of a volume. It opens the files of the volume when it needs them.
type rangeReader struct {
	volume         *volume
	start, at, end int64
	file           *os.File // the file that has the byte at position at; nil until it is needed
	left           int64    // how many bytes of file follow
}

// Read implements [io.Reader].
func (r *rangeReader) Read(p []byte) (int, error) {
	if r.at >= r.end || len(p) == 0 {
		return 0, io.EOF
	}
	if r.file == nil {
		if err := r.next(); err != nil {
			return 0, err
		}
	}
	n, err := r.file.Read(p[:min(int64(len(p)), r.end-r.at, r.left)])
	r.at, r.left = r.at+int64(n), r.left-int64(n)
	if errors.Is(err, io.EOF) {
		err = fmt.Errorf("%s is truncated: %w", r.file.Name(), io.ErrUnexpectedEOF)
	}
	if r.left == 0 {
		err = errors.Join(err, r.Close())
	}
	return n, err
}

// next opens the file that has the byte at position at.
func (r *rangeReader) next() error {
	in := r.at
	for _, p := range r.volume.pieces {
		if in >= p.Size {
			in -= p.Size
			continue
		}
		f, err := os.Open(p.Path)
		if err != nil {
			return err
		}
		if _, err := f.Seek(p.Offset+in, io.SeekStart); err != nil {
			return errors.Join(err, f.Close())
		}
		r.file, r.left = f, p.Size-in
		return nil
	}
	return io.ErrUnexpectedEOF
}

// Seek implements [io.Seeker].
func (r *rangeReader) Seek(offset int64, whence int) (int64, error) {
	switch whence {
	case io.SeekCurrent:
		offset += r.at - r.start
	case io.SeekEnd:
		offset += r.end - r.start
	}
	if offset < 0 {
		return 0, fs.ErrInvalid
	}
	to := r.start + offset
	moved := to - r.at
	r.at = to
	if r.file == nil || moved == 0 {
		return offset, nil
	}
	if moved > 0 && moved < r.left {
		r.left -= moved
		_, err := r.file.Seek(moved, io.SeekCurrent)
		return offset, err
	}
	return offset, r.Close()
}

// Close implements [io.Closer].
func (r *rangeReader) Close() error {
	if r.file == nil {
		return nil
	}
	f := r.file
	r.file = nil
	return f.Close()
}

// A bufferedSeeker reads a range in large pieces, and skips small files without a seek for each.
type bufferedSeeker struct {
	from *rangeReader
	b    *bufio.Reader // a buffer around from
	at   int64
}

func newBufferedSeeker(from *rangeReader) *bufferedSeeker {
	return &bufferedSeeker{from: from, b: bufio.NewReaderSize(from, 1<<16), at: from.at}
}

// Read implements [io.Reader].
func (s *bufferedSeeker) Read(p []byte) (int, error) {
	n, err := s.b.Read(p)
	s.at += int64(n)
	return n, err
}

// Seek implements [io.Seeker] for a tar reader, which only moves forward from the current position.
func (s *bufferedSeeker) Seek(offset int64, whence int) (int64, error) {
	if whence != io.SeekCurrent || offset < 0 {
		return 0, fs.ErrInvalid
	}
	s.at += offset
	if offset <= int64(s.b.Buffered()) {
		_, err := s.b.Discard(int(offset))
		return s.at, err
	}
	_, err := s.from.Seek(s.at, io.SeekStart)
	s.b.Reset(s.from)
	return s.at, err
}
