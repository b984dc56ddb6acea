package files

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"sync/atomic"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
	"golang.org/x/sync/errgroup"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/oci/fileset"
)

// atOnce is how many files are read or sent at the same time. Small files mostly wait for the disk of the registry.
const atOnce = 8

// A Progress is told how many bytes of a step are done. It must be safe for concurrent use.
type Progress func(done, total int64)

// A Report is the result of an upload or a download.
type Report struct {
	Digest  digest.Digest `json:"digest,omitempty"` // of the manifest
	Files   int           `json:"files"`
	Bytes   int64         `json:"bytes"`
	Skipped []Skip        `json:"skipped"`
	Notes   []string      `json:"notes,omitempty"` // for the user; they are no failures
}

// An Uploader puts files into a tag.
type Uploader struct {
	To         bundle.Target
	Repository string
	Tag        string // if empty, the files get only a digest
	Replace    bool   // whether the tag loses its other files
	// Reading and Sending show the progress of the two steps. They may be nil.
	Reading, Sending Progress
}

// Upload sends the files that the registry lacks, and then changes the tag in one step. It refuses a tag that has
// anything but files. Concurrent uploads keep each other's files.
func (u Uploader) Upload(ctx context.Context, s *Selection) (Report, error) {
	report := Report{Skipped: s.Skipped, Notes: s.Notes, Files: len(s.files)}
	if len(s.files) == 0 {
		return report, errors.New("there are no files to upload; name a file, or a directory with files")
	}
	files := make(fileset.Set, len(s.files))
	for i, f := range s.files { // so far with any digest, which takes the same room in the manifest
		files[i] = fileset.File{Name: f.name, Size: f.size, Created: f.modified, Digest: digest.FromString(f.name)}
		report.Bytes += f.size
	}
	m := merger{u, map[digest.Digest][]fileLayer{}}
	if _, err := m.merge(ctx, files); err != nil {
		return report, err
	}
	read := newTotalProgress(u.Reading, report.Bytes)
	err := forEach(ctx, len(files), func(ctx context.Context, i int) (err error) {
		files[i].Digest, err = hashFile(ctx, s.files[i].entry, read)
		return err
	})
	if err == nil {
		err = u.send(ctx, s.files, files, newTotalProgress(u.Sending, report.Bytes))
	}
	if err != nil {
		return report, err
	}
	clear(m.stored) // sending can take days, in which these parts may have been deleted for good
	report.Digest, err = m.commit(ctx, files)
	return report, err
}

// send pushes the empty configuration and the files. Equal files are sent once.
func (u Uploader) send(ctx context.Context, sources []selectedFile, files fileset.Set, sent *totalProgress) error {
	empty := ocispec.DescriptorEmptyJSON
	err := u.To.PushBlob(ctx, u.Repository, empty, func(int64) (io.ReadCloser, error) {
		return io.NopCloser(bytes.NewReader(empty.Data)), nil
	})
	if err != nil {
		return err
	}
	first := map[digest.Digest]int{}
	for i, f := range files {
		if _, known := first[f.Digest]; !known {
			first[f.Digest] = i
		}
	}
	return forEach(ctx, len(files), func(ctx context.Context, i int) error {
		f, part := files[i], &fileProgress{total: sent}
		if first[f.Digest] == i {
			blob := ocispec.Descriptor{Digest: f.Digest, Size: f.Size}
			err := u.To.PushBlob(ctx, u.Repository, blob, func(at int64) (io.ReadCloser, error) {
				return openAt(ctx, sources[i].entry, at, part)
			})
			if err != nil {
				return sendError(sources[i], err)
			}
		}
		part.setDone(f.Size)
		return nil
	})
}

// sendError names the file that could not be sent.
func sendError(f selectedFile, err error) error {
	refused, is := errors.AsType[*bundle.RefusedError](err)
	if is && refused.Status == http.StatusBadRequest && strings.Contains(refused.Words, "digest") {
		return changed(f.entry)
	}
	return fmt.Errorf("upload %s: %w", f.name, err)
}

func changed(e entry) error {
	return fmt.Errorf("%s has changed while it was read; run the command again when the file is complete", e.path)
}

// forEach calls do for each number below n, several at once, until a call fails.
func forEach(ctx context.Context, n int, do func(ctx context.Context, i int) error) error {
	g, running := errgroup.WithContext(ctx)
	g.SetLimit(atOnce)
	for i := 0; i < n && running.Err() == nil; i++ {
		g.Go(func() error { return do(running, i) })
	}
	if err := g.Wait(); err != nil {
		return err
	}
	return ctx.Err()
}

// hashFile returns the digest of a file.
func hashFile(ctx context.Context, e entry, read *totalProgress) (digest.Digest, error) {
	f, err := openAt(ctx, e, 0, &fileProgress{total: read})
	if err != nil {
		return "", err
	}
	defer f.Close()
	return digest.FromReader(f)
}

// A progressReader is an open file whose size was known before. It reports its progress.
type progressReader struct {
	file     *os.File
	entry    entry
	at       int64
	progress *fileProgress
	stopped  func() error
}

func openAt(ctx context.Context, e entry, at int64, part *fileProgress) (io.ReadCloser, error) {
	f, err := os.Open(e.path)
	if err != nil {
		return nil, err
	}
	return &progressReader{file: f, entry: e, at: at, progress: part, stopped: ctx.Err}, nil
}

// Read implements [io.Reader]. It fails if the file has another size than before.
func (r *progressReader) Read(p []byte) (int, error) {
	if err := r.stopped(); err != nil {
		return 0, err
	}
	n, err := r.file.ReadAt(p, r.at)
	if r.at += int64(n); r.at > r.entry.size || errors.Is(err, io.EOF) && r.at < r.entry.size {
		return 0, changed(r.entry)
	}
	r.progress.setDone(r.at)
	return n, err
}

// Close implements [io.Closer].
func (r *progressReader) Close() error { return r.file.Close() }

// A totalProgress adds up the progress of several files.
type totalProgress struct {
	show  Progress // may be nil
	total int64
	done  atomic.Int64
}

func newTotalProgress(show Progress, total int64) *totalProgress {
	return &totalProgress{show: show, total: total}
}

// A fileProgress is the part of one file in a totalProgress.
type fileProgress struct {
	total *totalProgress
	at    atomic.Int64
}

// setDone records that the first n bytes of the file are done.
func (p *fileProgress) setDone(n int64) {
	done := p.total.done.Add(n - p.at.Swap(n))
	if p.total.show != nil && p.total.total > 0 {
		p.total.show(done, p.total.total)
	}
}
