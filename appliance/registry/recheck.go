package registry

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"sync/atomic"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/meta"
)

// sendingsMax is how many transfers of large blobs are remembered.
const sendingsMax = 4096

// A blobDownload is a large blob and the address of the client that got it. Clients verify the digest, and repeat the
// request if the bytes were wrong. To hash each blob while it is sent would cost several times as much as sending it.
type blobDownload struct {
	client string
	digest digest.Digest
}

// downloadOf returns the download of d by the client of r.
func downloadOf(r *http.Request, d digest.Digest) blobDownload {
	host, _, err := net.SplitHostPort(r.RemoteAddr)
	if err != nil {
		host = r.RemoteAddr
	}
	return blobDownload{host, d}
}

// recheck compares the bytes of b with the digest if the client has received all of them recently, at once or in
// ranges. Afterwards the bytes are right, or can no longer be opened.
func (n *namespace) recheck(r *http.Request, b meta.Blob) {
	if n.compare == nil || b.Remote {
		return
	}
	if sent, known := n.sent.Get(downloadOf(r, b.Digest)); known && sent.Load() >= b.Size {
		n.compare(r.Context(), b.Digest)
	}
}

// stat checks that the bytes of b exist with the right size. If the size is wrong, it has them compared and repaired.
// If they are still wrong then, it returns [blobstore.ErrDigest].
func (n *namespace) stat(ctx context.Context, b meta.Blob) error {
	for again := false; ; again = true {
		info, err := n.blobs.Stat(ctx, b.Digest)
		switch {
		case err != nil || info.Size == b.Size:
			return err
		case again || n.compare == nil:
			return fmt.Errorf("stat blob %s: %d bytes instead of %d: %w", b.Digest, info.Size, b.Size, blobstore.ErrDigest)
		}
		n.compare(ctx, b.Digest)
	}
}

// openWhole opens b at its beginning. Like stat, it repairs bytes with a wrong size.
func (r repository) openWhole(req *http.Request, b meta.Blob) (io.ReadSeekCloser, error) {
	return r.openSized(req, b, func() (io.ReadSeekCloser, error) { return r.openFor(req, b) })
}

// openSized is openWhole with another way to open b.
func (r repository) openSized(
	req *http.Request, b meta.Blob, open func() (io.ReadSeekCloser, error),
) (io.ReadSeekCloser, error) {
	for again := false; ; again = true {
		f, err := open()
		if err != nil {
			return nil, err
		}
		size, err := f.Seek(0, io.SeekEnd)
		if err == nil && size == b.Size {
			_, err = f.Seek(0, io.SeekStart)
		} else {
			err = errors.Join(err, blobstore.ErrDigest)
		}
		if err == nil {
			return f, nil
		}
		_ = f.Close() // nothing was written
		if again || b.Remote || r.compare == nil {
			return nil, bytesMissing(b.Digest, err)
		}
		r.compare(req.Context(), b.Digest)
	}
}

// recordDownload records how many bytes of b a client has received.
func (n *namespace) recordDownload(r *http.Request, b meta.Blob, bytes int64) {
	to := downloadOf(r, b.Digest)
	first := new(atomic.Int64)
	sent, known, _ := n.sent.PeekOrAdd(to, first)
	if !known {
		sent = first
	}
	sent.Add(bytes)
}

// contentLength returns the Content-Length in the headers of an answer.
func contentLength(head http.Header) int64 {
	n, err := strconv.ParseInt(head.Get("Content-Length"), 10, 64)
	if err != nil {
		return 0 // either no bytes of the blob, or several ranges
	}
	return n
}
