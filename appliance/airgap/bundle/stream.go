package bundle

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/remote"
)

// A blobRange is a part of a blob in a registry.
type blobRange struct {
	remote.Range
	from   remote.Repository
	ranged bool // the registry must send exactly this range; otherwise the part reaches to the end of the blob
}

// restOf returns a blob from the offset at on.
func restOf(from remote.Repository, d digest.Digest, size, at int64) blobRange {
	return blobRange{from: from, Digest: d, Size: size, Offset: at, Length: max(size-at, 0)}
}

// advance removes the first n bytes.
func (b *blobRange) advance(n int64) {
	b.Offset += n
	b.Length -= n
}

func (b blobRange) host() string {
	host, _, _ := strings.Cut(b.from.Name, "/")
	return host
}

// A blobSink receives a download into its own memory, which saves a copy.
type blobSink interface {
	// buffer returns room for the next bytes.
	buffer() []byte
	// filled reports that the first n bytes of the last buffer have arrived.
	filled(n int) error
}

// A funcSink is a [blobSink] that passes all bytes to a function.
type funcSink struct {
	buf  []byte
	into func([]byte) error
}

func (s funcSink) buffer() []byte     { return s.buf }
func (s funcSink) filled(n int) error { return s.into(s.buf[:n]) }

// stream passes the bytes of the blob d to into, starting at the offset at. It resumes after temporary errors. into
// must not retain the slice.
func (r Registries) stream(
	ctx context.Context, from remote.Repository, d digest.Digest, size, at int64, into func([]byte) error,
) error {
	rest := restOf(from, d, size, at)
	return r.streamRange(ctx, rest, funcSink{make([]byte, min(copyBytes, rest.Length)), into})
}

// streamRange downloads a part of a blob. It resumes after temporary errors.
func (r Registries) streamRange(ctx context.Context, rest blobRange, to blobSink) error {
	if rest.Length == 0 {
		return nil
	}

	request := func(ctx context.Context) error { return r.streamSome(ctx, &rest, to) }
	err := r.newRetry().Transfer(ctx, func() (gained int64, err error) {
		before := rest.Offset
		err = r.Client.WithSlot(ctx, rest.from.Name, request)
		return rest.Offset - before, err
	})
	if err != nil {
		return fmt.Errorf("fetch %s: %w", rest.Digest, cmp.Or(ctx.Err(), err))
	}
	return nil
}

// streamSome makes one request for streamRange, and advances rest.
func (r Registries) streamSome(ctx context.Context, rest *blobRange, to blobSink) error {
	body, err := r.openRange(ctx, *rest)
	if err != nil {
		return err
	}
	defer body.Close()
	for rest.Length > 0 {
		buf := to.buffer()
		got, err := body.Read(buf[:min(rest.Length, int64(len(buf)))])
		if got > 0 {
			rest.advance(int64(got))
			if err := to.filled(got); err != nil {
				return remote.Lasting{Err: err}
			}
		}
		if err != nil && rest.Length > 0 {
			if errors.Is(err, io.EOF) {
				err = io.ErrUnexpectedEOF
			}
			return &remote.Error{From: rest.from.Name, Err: err}
		}
	}
	return nil
}

// openRange requests a part of a blob. The caller must close the body.
func (r Registries) openRange(ctx context.Context, b blobRange) (io.ReadCloser, error) {
	if b.ranged {
		return r.Client.Range(ctx, b.from, b.Range)
	}
	body, size, err := r.Client.Blob(ctx, b.from, b.Digest, b.Offset, -1)
	if err == nil && size >= 0 && size != b.Size {
		_ = body.Close() // it is not read
		return nil, &lostBlobError{b.Digest, fmt.Errorf("%s has %d bytes of it, and its manifest says %d",
			remote.DisplayName(b.from.Name), size, b.Size)}
	}
	return body, err
}
