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

// all opens the whole volume.
func (v *volume) all() *span { return &span{of: v, end: v.size} }

// open implements holder.
func (v *volume) open(f *file) (io.ReadCloser, error) {
	return &span{of: v, start: f.offset, at: f.offset, end: f.offset + f.size}, nil
}

// sections implements holder.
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

// A span reads a part of a volume. It opens the files of the volume when it needs them.
type span struct {
	of             *volume
	start, at, end int64
	file           *os.File // the file that has the byte at position at; nil until it is needed
	left           int64    // how many bytes of file follow
}

// Read implements [io.Reader].
func (s *span) Read(p []byte) (int, error) {
	if s.at >= s.end || len(p) == 0 {
		return 0, io.EOF
	}
	if s.file == nil {
		if err := s.next(); err != nil {
			return 0, err
		}
	}
	n, err := s.file.Read(p[:min(int64(len(p)), s.end-s.at, s.left)])
	s.at, s.left = s.at+int64(n), s.left-int64(n)
	if errors.Is(err, io.EOF) {
		err = fmt.Errorf("%s is truncated: %w", s.file.Name(), io.ErrUnexpectedEOF)
	}
	if s.left == 0 {
		err = errors.Join(err, s.Close())
	}
	return n, err
}

// next opens the file that has the byte at position at.
func (s *span) next() error {
	in := s.at
	for _, p := range s.of.pieces {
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
		s.file, s.left = f, p.Size-in
		return nil
	}
	return io.ErrUnexpectedEOF
}

// Seek implements [io.Seeker].
func (s *span) Seek(offset int64, whence int) (int64, error) {
	switch whence {
	case io.SeekCurrent:
		offset += s.at - s.start
	case io.SeekEnd:
		offset += s.end - s.start
	}
	if offset < 0 {
		return 0, fs.ErrInvalid
	}
	to := s.start + offset
	moved := to - s.at
	s.at = to
	if s.file == nil || moved == 0 {
		return offset, nil
	}
	if moved > 0 && moved < s.left {
		s.left -= moved
		_, err := s.file.Seek(moved, io.SeekCurrent)
		return offset, err
	}
	return offset, s.Close()
}

// Close implements [io.Closer].
func (s *span) Close() error {
	if s.file == nil {
		return nil
	}
	f := s.file
	s.file = nil
	return f.Close()
}

// A skipper reads a span in large pieces, and skips small files without a seek for each.
type skipper struct {
	from *span
	b    *bufio.Reader // a buffer around from
	at   int64
}

func newSkipper(from *span) *skipper {
	return &skipper{from: from, b: bufio.NewReaderSize(from, 1<<16), at: from.at}
}

// Read implements [io.Reader].
func (s *skipper) Read(p []byte) (int, error) {
	n, err := s.b.Read(p)
	s.at += int64(n)
	return n, err
}

// Seek implements [io.Seeker] for a tar reader, which only moves forward from the current position.
func (s *skipper) Seek(offset int64, whence int) (int64, error) {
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
