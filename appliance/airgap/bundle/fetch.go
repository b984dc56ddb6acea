package bundle

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash"
	"io"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/remote"
)

const (
	// stalledAfter is how long a connection may deliver no byte before it counts as dead.
	stalledAfter = time.Minute
	// beginMax is the timeout for the first byte. It is longer than the timeout of the remote client, because the client's
	// error is more specific.
	beginMax = remote.BlobMax + time.Minute
)

// fetch writes the missing rest of an entry's content, and adds these bytes to sum.
func (w *writer) fetch(ctx context.Context, e *entry, sum hash.Hash) error {
	into := func(p []byte) error {
		_, _ = sum.Write(p) // never fails
		return w.add(p)
	}
	if e.text != nil {
		return into(e.text[w.at-e.content():])
	}
	payload, err := w.manifest(ctx, e.digest)
	if err != nil {
		return err
	}
	if payload != nil {
		return into(payload[min(w.at-e.content(), int64(len(payload))):])
	}
	if err := w.from.Spool.take(e.digest, e.size, w.at-e.content(), into); err != nil {
		return err
	}
	from, err := w.source(e.digest)
	if err != nil {
		return err
	}
	err = w.from.stream(ctx, from, e.digest, e.size, w.at-e.content(), into)
	if remote.Missing(err) || remote.OfOneObject(err) && len(w.images()) > 1 ||
		remote.Declined(err) && !w.pullNeeds(e.digest) {
		return &lostBlobError{e.digest, err}
	}
	return err
}

// manifest returns the bytes of the manifest or the made blob d, or nil if d is another blob. A resumed bundle fetches
// a manifest again only if a crash has lost or damaged the copy in the archive.
func (w *writer) manifest(ctx context.Context, d digest.Digest) (payload []byte, err error) {
	if payload, known := w.payloads[d]; known {
		return payload, nil
	}
	if content, known := w.state.made[d]; known {
		return content, nil
	}
	for _, r := range w.state.Index.Repositories {
		if r.has(d) {
			from := w.place(r, d)
			return withRetries(ctx, w.from, from, func() ([]byte, error) {
				_, payload, err := w.from.Client.Manifest(ctx, from, d)
				return payload, err
			})
		}
	}
	return nil, nil
}

// place returns the repository from which a manifest was read.
func (w *writer) place(r Repository, manifest digest.Digest) remote.Repository {
	return w.from.at(cmp.Or(w.state.Mirrored[manifest], Place{Name: r.From}), r.Name)
}

// permanentError marks an error that a retry cannot fix, such as a failed write to the local disk.
type permanentError struct{ error }

func (e permanentError) Unwrap() error { return e.error }

// stream passes the bytes of the blob d to into, starting at the offset at. It resumes after temporary errors. into
// must not retain the slice.
func (r Registries) stream(
	ctx context.Context, from remote.Repository, d digest.Digest, size, at int64, into func([]byte) error,
) error {
	buf := make([]byte, min(copyBytes, max(size-at, 0)))
	p := r.newRetryPolicy(from)
	for at < size {
		n, err := r.streamSome(ctx, from, d, size, at, into, buf)
		if err == nil {
			return nil
		}
		at += n
		if n > 0 {
			p = r.newRetryPolicy(from)
		}
		ended := n > 0 && errors.Is(err, io.ErrUnexpectedEOF) // perhaps without a length, so that nothing has broken
		if errors.As(err, new(permanentError)) || !ended && !p.waitToRetry(ctx, err) {
			return fmt.Errorf("fetch %s: %w", d, cmp.Or(ctx.Err(), err))
		}
	}
	return nil
}

// streamSome makes one request for stream, and returns the number of bytes that it passed to into.
func (r Registries) streamSome(
	ctx context.Context, from remote.Repository, d digest.Digest, size, at int64, into func([]byte) error, buf []byte,
) (n int64, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stalled := time.AfterFunc(beginMax, func() { cancel(errStalled) })
	defer stalled.Stop()
	body, said, err := r.Client.Blob(ctx, from, d, at, -1)
	if err != nil {
		return 0, errors.Join(err, context.Cause(ctx))
	}
	defer body.Close()
	if said >= 0 && said != size {
		return 0, permanentError{&lostBlobError{d, fmt.Errorf("%s has %d bytes of it, and its manifest says %d",
			remote.DisplayName(from.Name), said, size)}}
	}
	for at+n < size {
		got, err := body.Read(buf[:min(size-at-n, int64(len(buf)))])
		if got > 0 {
			stalled.Reset(stalledAfter)
			n += int64(got)
			if err := into(buf[:got]); err != nil {
				return n, permanentError{err}
			}
		}
		if err != nil && at+n < size {
			if errors.Is(err, io.EOF) {
				err = io.ErrUnexpectedEOF
			}
			return n, &remote.Error{From: from.Name, Err: errors.Join(err, context.Cause(ctx))}
		}
	}
	return n, nil
}

var errStalled = errors.New("the connection stalled: no data arrived for too long")

// source returns the repository from which to fetch a blob: the first repository with a manifest that refers to the
// blob. It reads the manifests from the archive.
func (w *writer) source(d digest.Digest) (remote.Repository, error) {
	if w.sources == nil {
		if err := w.learnSources(); err != nil {
			return remote.Repository{}, err
		}
	}
	from, known := w.sources[d]
	if !known {
		return from, fmt.Errorf("no manifest names blob %s", d)
	}
	return from, nil
}

func (w *writer) learnSources() error {
	w.sources = map[digest.Digest]remote.Repository{}
	written := newBundle(w.dir, w.state.Index)
	for _, r := range w.state.Index.Repositories {
		all, err := readReferences(written, r)
		if err != nil {
			return err
		}
		for _, m := range r.Manifests {
			for _, b := range all[m.Digest].blobs {
				if _, known := w.sources[b.Digest]; !known {
					w.sources[b.Digest] = w.place(r, m.Digest)
				}
			}
		}
	}
	return nil
}
