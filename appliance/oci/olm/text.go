package olm

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"path"

	"sigs.k8s.io/yaml"

	"skerry.dev/skerry/appliance/plain"
)

// The labels of file-based catalogs, and of the older catalogs with an SQLite database.
const (
	ConfigsLabel  = "operators.operatorframework.io.index.configs.v1"
	DatabaseLabel = "operators.operatorframework.io.index.database.v1"
)

// Dir is the directory of an image that has the catalog.
const Dir = "configs"

// documentBytesMax limits one document. An operator bundle may embed several megabytes of manifests.
const documentBytesMax = 32 << 20

var errDocument = plain.Limitf("a document is over the limit of %s", plain.Bytes(documentBytesMax))

// A Walk calls each for the files of a catalog.
type Walk func(each func(name string, content io.Reader) error) error

// A Text is one document of a catalog, in JSON or YAML.
type Text struct {
	content []byte
	isYAML  bool
}

// JSON returns the document as JSON. It converts YAML by the rules of Kubernetes, as opm does.
func (t Text) JSON() ([]byte, error) {
	if !t.isYAML {
		return t.content, nil
	}
	if err := plain.CheckYAML(t.content); err != nil {
		return nil, err
	}
	return yaml.YAMLToJSON(t.content)
}

// Split calls each for the documents of a catalog. The text is valid only during the call. unread is one of the files
// that Split skips because of their extension, or "".
func Split(walk Walk, each func(Text) error) (unread string, err error) {
	s := splitter{in: bufio.NewReaderSize(nil, 64<<10), each: each}
	err = walk(func(name string, content io.Reader) error {
		switch path.Ext(name) {
		case ".json", ".yaml", ".yml":
			if err := s.file(content); err != nil {
				return fmt.Errorf("read %s: %w", name, err)
			}
		case ".indexignore", ".md":
		default:
			unread = name
		}
		return nil
	})
	return unread, err
}

// A splitter finds the ends of documents without parsing them. All files share its buffers.
type splitter struct {
	in   *bufio.Reader
	text Text
	each func(Text) error
}

func (s *splitter) file(content io.Reader) error {
	s.in.Reset(content)
	head, err := s.in.Peek(s.in.Size())
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	s.text.isYAML = !bytes.HasPrefix(bytes.TrimSpace(head), []byte("{"))
	if s.text.isYAML {
		return s.splitYAML()
	}
	return s.splitJSON()
}

// add appends a piece to the current document.
func (s *splitter) add(piece []byte) error {
	if len(s.text.content)+len(piece) > documentBytesMax {
		return errDocument
	}
	s.text.content = append(s.text.content, piece...)
	return nil
}

// flush ends the current document.
func (s *splitter) flush() error {
	text := s.text
	s.text.content = s.text.content[:0]
	if len(bytes.TrimSpace(text.content)) == 0 {
		return nil
	}
	return s.each(text)
}

func (s *splitter) splitYAML() error {
	for newLine := true; ; {
		piece, err := s.in.ReadSlice('\n')
		if newLine && bytes.HasPrefix(piece, []byte("---")) {
			if err := s.flush(); err != nil {
				return err
			}
		}
		if err := s.add(piece); err != nil {
			return err
		}
		newLine = err == nil
		switch {
		case errors.Is(err, io.EOF):
			return s.flush()
		case err != nil && !errors.Is(err, bufio.ErrBufferFull):
			return err
		}
	}
}

func (s *splitter) splitJSON() error {
	var at nesting
	for {
		piece, err := s.in.ReadSlice('}')
		if err := s.add(piece); err != nil {
			return err
		}
		at = at.after(piece)
		switch {
		case errors.Is(err, io.EOF):
			return s.flush() // the parser rejects a truncated document
		case errors.Is(err, bufio.ErrBufferFull):
		case err != nil:
			return err
		case at.depth <= 0:
			if err := s.flush(); err != nil {
				return err
			}
		}
	}
}

// A nesting is a position in a stream of JSON.
type nesting struct {
	depth           int // the number of open objects
	quoted, escaped bool
}

func (n nesting) after(piece []byte) nesting {
	for _, c := range piece {
		switch {
		case n.escaped:
			n.escaped = false
		case c == '"':
			n.quoted = !n.quoted
		case n.quoted:
			n.escaped = c == '\\'
		case c == '{':
			n.depth++
		case c == '}':
			n.depth--
		}
	}
	return n
}
