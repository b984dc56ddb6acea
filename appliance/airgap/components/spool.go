package components

import (
	"bytes"
	"io"
	"os"
)

// spoolMemoryMax is how much a spool keeps in memory.
const spoolMemoryMax = 64 << 20

// A spool holds what is written to it. Only large content goes into a file in dir, because the jobs that need a
// database must also work on a full disk (I9).
type spool struct {
	dir    string
	memory bytes.Buffer
	file   *os.File // nil while the content is in memory
}

// Write implements [io.Writer].
func (s *spool) Write(p []byte) (n int, err error) {
	if s.file == nil && s.memory.Len()+len(p) <= spoolMemoryMax {
		return s.memory.Write(p)
	}

	if s.file == nil {
		if s.file, err = os.CreateTemp(s.dir, "catalog-*.tmp"); err != nil {
			return 0, err
		}
		_ = os.Remove(s.file.Name()) // so that a crash leaves nothing behind
		if _, err := s.memory.WriteTo(s.file); err != nil {
			return 0, err
		}
		s.memory = bytes.Buffer{}
	}
	return s.file.Write(p)
}

func (s *spool) content() io.ReaderAt {
	if s.file != nil {
		return s.file
	}
	return bytes.NewReader(s.memory.Bytes())
}

func (s *spool) close() {
	if s.file != nil {
		_ = s.file.Close() // nothing needs its content
	}
}
