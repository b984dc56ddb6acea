package bundle

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
)

// HeaderFiles replaces the body of a request on the registry's Unix socket. Its value is a JSON list of [Section]. The
// registry reads the body from these files, which saves the copy through the socket. If it cannot read them, it answers
// 422.
const HeaderFiles = "Skerry-Files"

// A Section is a piece of a file.
type Section struct {
	Path   string `json:"path"` // absolute
	Offset int64  `json:"offset"`
	Size   int64  `json:"size"` // in bytes
}

// A Filer is a [Source] whose blobs are stored unchanged in files.
type Filer interface {
	// Sections returns the sections that, concatenated, are the bytes of a blob. It returns nil if no file holds them.
	Sections(b Blob) []Section
}

func filesHeader(all []Section) (http.Header, error) {
	text, err := json.Marshal(all)
	return http.Header{HeaderFiles: {string(text)}}, err
}

// Sections reads a list of sections as one request body. Only one goroutine may use it, and the caller must close it.
type Sections struct {
	Size  int64  // the total size, in bytes
	Whole string // the path if the body is exactly one whole file, otherwise ""
	all   []Section
	file  *os.File // the file of the current section, or nil
	left  int64    // the unread bytes of the current section
}

// OpenSections parses the value of [HeaderFiles], and checks that each section lies within a regular file.
func OpenSections(header string) (*Sections, error) {
	s := &Sections{}
	if err := json.Unmarshal([]byte(header), &s.all); err != nil {
		return nil, fmt.Errorf("read %s: %w", HeaderFiles, err)
	}
	for _, one := range s.all {
		info, err := os.Stat(one.Path)
		if err != nil {
			return nil, err
		}
		if !info.Mode().IsRegular() || one.Offset < 0 || one.Size < 0 || one.Size > info.Size()-one.Offset {
			return nil, fmt.Errorf("%s has no %d bytes at %d", one.Path, one.Size, one.Offset)
		}
		s.Size += one.Size
		if len(s.all) == 1 && one.Size == info.Size() {
			s.Whole = one.Path
		}
	}
	return s, s.next()
}

// next closes the current file and opens the next section.
func (s *Sections) next() error {
	if err := s.Close(); err != nil || len(s.all) == 0 {
		return err
	}
	one := s.all[0]
	f, err := os.Open(one.Path)
	if err != nil {
		return err
	}
	s.file = f
	s.left = one.Size
	s.all = s.all[1:]
	_, err = f.Seek(one.Offset, io.SeekStart)
	return err
}

// Read implements [io.Reader].
func (s *Sections) Read(p []byte) (int, error) {
	for s.left == 0 {
		if len(s.all) == 0 {
			return 0, io.EOF
		}
		if err := s.next(); err != nil {
			return 0, err
		}
	}
	n, err := s.file.Read(p[:min(int64(len(p)), s.left)])
	s.left -= int64(n)
	if errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF // the file has shrunk since OpenSections
	}
	return n, err
}

// Close implements [io.Closer].
func (s *Sections) Close() error {
	if s.file == nil {
		return nil
	}
	f := s.file
	s.file = nil
	return f.Close()
}
