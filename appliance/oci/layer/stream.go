package layer

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

// An Opener returns the bytes of a layer, as the registry stores them.
type Opener func(ocispec.Descriptor) (io.ReadCloser, error)

// A stream is an open layer.
type stream struct {
	*reader
	blob, archive io.Closer
	packed        verifyingReader
}

// stream opens a layer. The caller must close the result.
func (open Opener) stream(layer ocispec.Descriptor) (*stream, error) {
	if err := layer.Digest.Validate(); err != nil {
		return nil, err
	}
	blob, err := open(layer)
	if err != nil {
		return nil, err
	}
	packed := verifyingReader{blob, layer.Digest.Verifier()}
	archive, err := Decompress(packed)
	if err != nil {
		return nil, errors.Join(err, blob.Close())
	}
	return &stream{reader: newReader(archive, Options{}), blob: blob, archive: archive, packed: packed}, nil
}

// verify reads the rest of the layer, and compares its digest.
func (s *stream) verify() error {
	_, err := io.Copy(io.Discard, s.packed)
	return err
}

func (s *stream) close() {
	_ = s.archive.Close() // both were only read
	_ = s.blob.Close()
}

// read calls visit for each entry of a layer. It verifies the layer, even if visit stops with [fs.SkipAll].
func (open Opener) read(layer ocispec.Descriptor, visit func(Entry) error) error {
	s, err := open.stream(layer)
	if err == nil {
		defer s.close()
		err = s.each(visit)
	}
	if err == nil || errors.Is(err, fs.SkipAll) {
		err = cmp.Or(s.verify(), err)
	}
	if err != nil {
		return fmt.Errorf("layer %s: %w", layer.Digest, err)
	}
	return nil
}

func (s *stream) each(visit func(Entry) error) error {
	for {
		e, err := s.next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			err = visit(e)
		}
		if err != nil {
			return err
		}
	}
}

// A verifyingReader fails at the end of its content if the digest does not match.
type verifyingReader struct {
	content io.Reader
	sum     digest.Verifier
}

// Read implements [io.Reader].
func (v verifyingReader) Read(p []byte) (int, error) {
	n, err := v.content.Read(p)
	_, _ = v.sum.Write(p[:n]) // never fails
	if errors.Is(err, io.EOF) && !v.sum.Verified() {
		err = errors.New("the bytes from the registry do not match the digest; check the registry and the proxies")
	}
	return n, err
}
