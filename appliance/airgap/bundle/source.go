package bundle

import (
	"io"
	"time"

	"github.com/opencontainers/go-digest"
)

// A Source provides images to load, from files of any format. A source need not verify its bytes, because they are
// compared with their digests during the load.
type Source interface {
	// Repositories returns the repositories to load. In each, children must come before their index.
	Repositories() []Repository
	// Document returns the bytes of a manifest or of another small JSON document, such as a signature.
	Document(d digest.Digest) ([]byte, error)
	// Made returns when the source was written, or the zero Time if that is unknown. A load does not move a tag that a
	// newer source has set.
	Made() time.Time
	// Blobs returns the blobs of the source, in the best order for reading.
	Blobs() []Blob
	// Open opens a blob. The caller must close it.
	Open(b Blob) (io.ReadCloser, error)
	// Streams returns how many blobs may be open at once. If it returns 1, the caller must open the blobs in the order of
	// Blobs, but may skip some.
	Streams() int
	Close() error
}

// A Flawed is a [Source] that knows that some of its images are damaged or incomplete.
type Flawed interface {
	// Flaws names these images, or the files that should contain them.
	Flaws() []Refusal
}
