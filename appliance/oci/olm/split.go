package olm

import (
	"bufio"
	"bytes"
	"errors"
	"io"

	"skerry.dev/skerry/appliance/plain"
)

// documentBytesMax limits one document. An operator bundle may embed several megabytes of manifests.
const documentBytesMax = 32 << 20

var errDocument = plain.Limitf("a document is over the limit of %s", plain.Bytes(documentBytesMax))

// SplitYAML calls each with the documents of a stream of YAML. The text is valid only during the call.
func SplitYAML(r *bufio.Reader, each func(text []byte) error) error {
	var text []byte
	for begins := true; ; {
		piece, err := r.ReadSlice('\n')
		if begins && bytes.HasPrefix(piece, []byte("---")) {
			if err := each(text); err != nil {
				return err
			}
			text = text[:0]
		}
		text, begins = append(text, piece...), err == nil
		switch {
		case len(text) > documentBytesMax:
			return errDocument
		case errors.Is(err, io.EOF):
			return each(text)
		case err != nil && !errors.Is(err, bufio.ErrBufferFull):
			return err
		}
	}
}

// SplitJSON is [SplitYAML] for a stream of JSON objects and arrays. It leaves syntax errors to the caller's parser.
func SplitJSON(r *bufio.Reader, each func(text []byte) error) error {
	var text []byte
	var at jsonScanner
	for {
		if _, err := r.Peek(1); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return err
		}
		piece, _ := r.Peek(r.Buffered()) // buffered bytes cannot fail
		n, complete := at.advance(piece)
		if text = append(text, piece[:n]...); len(text) > documentBytesMax {
			return errDocument
		}
		_, _ = r.Discard(n)
		if complete {
			if err := each(bytes.TrimSpace(text)); err != nil {
				return err
			}
			text = text[:0]
		}
	}
	if text = bytes.TrimSpace(text); len(text) > 0 {
		return each(text)
	}
	return nil
}

// A jsonScanner is a position in a stream of JSON.
type jsonScanner struct {
	depth           int // the number of open objects and arrays
	quoted, escaped bool
}

// advance moves to the end of the piece, or of the document if that comes first. It returns the distance.
func (s *jsonScanner) advance(piece []byte) (_ int, complete bool) {
	for i, c := range piece {
		switch {
		case s.escaped:
			s.escaped = false
		case c == '"':
			s.quoted = !s.quoted
		case s.quoted:
			s.escaped = c == '\\'
		case c == '{', c == '[':
			s.depth++
		case c == '}', c == ']':
			if s.depth--; s.depth <= 0 {
				return i + 1, true
			}
		}
	}
	return len(piece), false
}
