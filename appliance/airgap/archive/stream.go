package archive

import (
	"archive/tar"
	"bufio"
	"errors"
	"io"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/oci/layer"
)

// turns has a turn for each level of archives in archives.
type turns [nestingMax]turn

// Close implements [io.Closer].
func (all *turns) Close() (err error) {
	for i := range all {
		err = errors.Join(err, all[i].Close())
	}
	return err
}

// A turn keeps at most one of several streams open, so that the others use no memory.
type turn struct{ stream *stream }

// Close implements [io.Closer].
func (t *turn) Close() error {
	if t.stream == nil {
		return nil
	}
	s := t.stream
	t.stream = nil
	return s.close()
}

// A stream reads the files of an archive, one after the other, because the archive or one around it is compressed. To
// go back, it starts again from the beginning. It is not safe for concurrent use.
type stream struct {
	nesting
	parts []*file
	turn  *turn
	file  io.Closer
	from  io.Closer     // the decompressor, which reads file
	plain *bufio.Reader // a buffer around from
	tar   *tar.Reader   // reads plain; nil while another stream is open
	count int64         // how many regular files were passed or opened
	owner *member       // the reader for the file at which tar stands; may be nil
	paid  int64         // how many bytes were counted against the limit; bytes that are read again are free
}

// rewind opens the archive at its beginning, and closes the stream that was open before.
func (s *stream) rewind() error {
	if err := s.turn.Close(); err != nil {
		return err
	}
	r := &joined{parts: s.parts}
	plain, err := layer.Decompress(r)
	if err != nil {
		return errors.Join(err, r.Close())
	}
	s.turn.stream = s
	s.file = r
	s.from = plain
	s.plain = bufio.NewReaderSize(&metered{of: s, from: plain}, 1<<16)
	s.tar, s.count = tar.NewReader(s.plain), 0
	return nil
}

// open implements holder.
func (s *stream) open(f *file) (io.ReadCloser, error) {
	m := &member{of: s, number: f.offset}
	return io.NopCloser(m), m.seek()
}

// sections implements holder. A stream has none.
func (s *stream) sections(*file) []bundle.Section { return nil }

// close closes the archive. It can be opened again.
func (s *stream) close() error {
	err := errors.Join(s.from.Close(), s.file.Close())
	s.file = nil
	s.from = nil
	s.plain = nil
	s.tar = nil
	s.owner = nil
	return err
}

// A member reads one file of a stream. An archive in the stream stays open while other files are read, so a member
// finds its position again.
type member struct {
	of     *stream
	number int64 // among the regular files
	at     int64 // how many bytes were read
}

// Read implements [io.Reader].
func (m *member) Read(p []byte) (int, error) {
	if m.of.owner != m {
		if err := m.seek(); err != nil {
			return 0, err
		}
	}
	n, err := m.of.tar.Read(p)
	m.at += int64(n)
	return n, err
}

// seek moves the stream to the position of m.
func (m *member) seek() error {
	s := m.of
	s.owner = nil
	if s.tar == nil || m.number < s.count {
		if err := s.rewind(); err != nil {
			return err
		}
	}
	for s.count <= m.number {
		head, err := s.tar.Next()
		if err != nil {
			return err
		}
		if head.Typeflag == tar.TypeReg {
			s.count++
		}
	}
	if _, err := io.CopyN(io.Discard, s.tar, m.at); err != nil {
		return err
	}
	s.owner = m
	return nil
}

// A joined reads the pieces of an archive as one file.
type joined struct {
	parts []*file       // the pieces that were not opened yet
	now   io.ReadCloser // may be nil
}

// Read implements [io.Reader].
func (j *joined) Read(p []byte) (n int, err error) {
	for n == 0 && len(p) > 0 && err == nil {
		if j.now == nil {
			if len(j.parts) == 0 {
				return 0, io.EOF
			}
			r, err := j.parts[0].open()
			if err != nil {
				return 0, err
			}
			j.now, j.parts = r, j.parts[1:]
		}
		if n, err = j.now.Read(p); errors.Is(err, io.EOF) {
			err = j.Close()
		}
	}
	return n, err
}

// Close implements [io.Closer].
func (j *joined) Close() error {
	if j.now == nil {
		return nil
	}
	r := j.now
	j.now = nil
	return r.Close()
}

// A metered counts the unpacked bytes of an archive in an archive against the limit of the outermost one.
type metered struct {
	of   *stream
	from io.Reader
	at   int64
}

// Read implements [io.Reader].
func (m *metered) Read(p []byte) (int, error) {
	n, err := m.from.Read(p)
	s := m.of
	if m.at += int64(n); s.level > 1 && m.at > s.paid {
		more := m.at - s.paid
		s.paid = m.at
		if over := s.spend(more); over != nil {
			return 0, over
		}
	}
	return n, err
}
