package olm

import (
	"bufio"
	"bytes"
	"encoding/json/jsontext"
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

// SplitJSON is [SplitYAML] for a stream of JSON values. After a syntax error, the rest of the stream is one document,
// so that the caller's parser reports the error.
func SplitJSON(r *bufio.Reader, each func(text []byte) error) error {
	limited := &io.LimitedReader{R: r}
	for in := jsontext.NewDecoder(limited, plain.Lenient()); ; {
		limited.N = documentBytesMax + 1
		text, err := in.ReadValue()
		_, isInvalid := errors.AsType[*jsontext.SyntacticError](err)
		if isInvalid {
			text, err = io.ReadAll(io.MultiReader(bytes.NewReader(in.UnreadBuffer()), limited))
		}

		switch {
		case len(text) > documentBytesMax, err != nil && limited.N == 0:
			return errDocument
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		}
		if err := each(bytes.TrimSpace(text)); err != nil || isInvalid {
			return err
		}
	}
}
