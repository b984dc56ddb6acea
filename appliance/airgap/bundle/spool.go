package bundle

import (
	"bufio"
	"context"
	"io"
	"os"
	"path/filepath"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/blobstore/durable"
)

// A Spool is a directory for the layers that [Registries.Files] has read, so that they are downloaded only once. It is
// only a cache: a layer that cannot be written is downloaded again. The zero value keeps nothing.
type Spool string

// SpoolIn returns the spool for the bundle in dir. [Creator.Create] removes it.
func SpoolIn(dir string) Spool { return Spool(filepath.Join(dir, "unfinished-layers")) }

func (s Spool) path(d digest.Digest) string { return filepath.Join(string(s), d.Encoded()) }

// clear removes all layers. They are not verified, so the next attempt must not reuse them.
func (s Spool) clear() { _ = os.RemoveAll(string(s)) }

func (s Spool) has(d digest.Digest) bool {
	if s == "" {
		return false
	}
	_, err := os.Stat(s.path(d))
	return err == nil
}

// open returns a layer, or nil if the spool lacks it.
func (s Spool) open(d digest.Digest) *os.File {
	if s == "" {
		return nil
	}
	f, _ := os.Open(s.path(d))
	return f
}

// create returns a temporary file, or nil if the spool cannot be written.
func (s Spool) create() *os.File {
	if s == "" || os.MkdirAll(string(s), 0o755) != nil {
		return nil
	}
	f, _ := os.CreateTemp(string(s), "")
	return f
}

// streamAndSpool is like [Registries.stream], and keeps the complete layer in the spool.
func (r Registries) streamAndSpool(
	ctx context.Context, from remote.Repository, layer ocispec.Descriptor, into func([]byte) error,
) error {
	f := r.Spool.create()
	if f == nil {
		return r.stream(ctx, from, layer.Digest, layer.Size, 0, into)
	}
	file := bufio.NewWriter(f)
	whole := restOf(from, layer.Digest, layer.Size, 0)
	ahead := r.readAhead(ctx, []blobRange{whole})
	defer ahead.stop()
	err := ahead.take(ctx, whole, func(p []byte) error {
		_, _ = file.Write(p) // Flush returns the error
		return into(p)
	})
	if err != nil || file.Flush() != nil {
		_ = durable.Discard(f, nil) // clear tries again
		return err
	}
	_ = durable.Commit(f, r.Spool.path(layer.Digest)) // otherwise the layer is downloaded again
	return nil
}

// take passes the rest of a layer to into, from the offset at, and removes the layer. It passes less, or nothing, if
// the layer is absent or unreadable. It returns only the errors of into.
func (s Spool) take(d digest.Digest, size, at int64, into func([]byte) error) error {
	f := s.open(d)
	if f == nil {
		return nil
	}
	defer os.Remove(f.Name())
	defer f.Close()
	rest := io.NewSectionReader(f, at, size-at)
	for buf := make([]byte, copyBytes); ; {
		n, _ := rest.Read(buf)
		if n == 0 {
			return nil
		}
		if err := into(buf[:n]); err != nil {
			return err
		}
	}
}
