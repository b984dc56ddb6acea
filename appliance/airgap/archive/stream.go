package archive

import (
	"archive/tar"
	"bufio"
	"errors"
	"io"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/oci/layer"
)

// streamSlots has a slot for each level of archives in archives.
type streamSlots [nestingMax]streamSlot

// Close implements [io.Closer].
func (all *streamSlots) Close() (err error) {
	for i := range all {
		err = errors.Join(err, all[i].Close())
	}
	return err
}

// A streamSlot keeps at most one of several streams open, so that the others use no memory.
type streamSlot struct{ stream *stream }

// Close implements [io.Closer].
func (ss *streamSlot) Close() error {
	if ss.stream == nil {
		return nil
	}
	s := ss.stream
	ss.stream = nil
	return s.close()
}

// A stream reads the files of an archive, one after the other, because the archive or one around it is compressed. To
// go back, it starts again from the beginning. It is not safe for concurrent use.
type stream struct {
	nesting
	parts   []*file
	slot    *streamSlot
	file    io.Closer
	from    io.Closer     // the decompressor, which reads file
	plain   *bufio.Reader // a buffer around from
	tar     *tar.Reader   // reads plain; nil while another stream is open
	count   int64         // how many regular files were passed or opened
	owner   *memberReader // the reader for the file at which tar stands; may be nil
	charged int64         // how many bytes were counted against the limit; bytes that are read again are free
}

// rewind opens the archive at its beginning, and closes the stream that was open before.
func (s *stream) rewind() error {
	if err := s.slot.Close(); err != nil {
		return err
	}
	r := &concatReader{parts: s.parts}
	plain, err := layer.Decompress(r)
	if err != nil {
		return errors.Join(err, r.Close())
	}
	s.slot.stream = s
	s.file = r
	s.from = plain
	s.plain = bufio.NewReaderSize(&meteredReader{stream: s, from: plain}, 1<<16)
	s.tar, s.count = tar.NewReader(s.plain), 0
	return nil
}

// open implements fileSource.
func (s *stream) open(f *file) (io.ReadCloser, error) {
	m := &memberReader{stream: s, number: f.offset}
	return io.NopCloser(m), m.seek()
}

// sections implements fileSource. A stream has none.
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

// A memberReader reads one file of a stream. An archive in the stream stays open while other files are read, so the
// reader finds its position again.
type memberReader struct {
	stream *stream
	number int64 // among the regular files
	at     int64 // how many bytes were read
}

// Read implements [io.Reader].
func (m *memberReader) Read(p []byte) (int, error) {
	if m.stream.owner != m {
		if err := m.seek(); err != nil {
			return 0, err
		}
	}
	n, err := m.stream.tar.Read(p)
	m.at += int64(n)
	return n, err
}

// seek moves the stream to the position of m.
func (m *memberReader) seek() error {
	s := m.stream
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

// A concatReader reads the pieces of an archive as one file.
type concatReader struct {
	parts   []*file       // the pieces that were not opened yet
	current io.ReadCloser // may be nil
}

// Read implements [io.Reader].
func (c *concatReader) Read(p []byte) (n int, err error) {
	for n == 0 && len(p) > 0 && err == nil {
		if c.current == nil {
			if len(c.parts) == 0 {
				return 0, io.EOF
			}
			r, err := c.parts[0].open()
			if err != nil {
				return 0, err
			}
			c.current, c.parts = r, c.parts[1:]
		}
		if n, err = c.current.Read(p); errors.Is(err, io.EOF) {
			err = c.Close()
		}
	}
	return n, err
}

// Close implements [io.Closer].
func (c *concatReader) Close() error {
	if c.current == nil {
		return nil
	}
	r := c.current
	c.current = nil
	return r.Close()
}

// A meteredReader counts the unpacked bytes of an archive in an archive against the limit of the outermost one.
type meteredReader struct {
	stream *stream
	from   io.Reader
	at     int64
}

// Read implements [io.Reader].
func (m *meteredReader) Read(p []byte) (int, error) {
	n, err := m.from.Read(p)
	s := m.stream
	if m.at += int64(n); s.level > 1 && m.at > s.charged {
		more := m.at - s.charged
		s.charged = m.at
		if over := s.chargeBytes(more); over != nil {
			return 0, over
		}
	}
	return n, err
}
