package files

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path"
	"syscall"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/fileset"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/remote"
)

// A Registry gives manifests and blobs, as [skerry.dev/skerry/appliance/airgap/bundle.Registries] does.
type Registry interface {
	// Manifest returns the verified manifest of an image.
	Manifest(ctx context.Context, image string) (ocispec.Descriptor, []byte, error)
	// Stream passes the bytes of a blob from the offset at to into, without verifying them.
	Stream(ctx context.Context, image string, blob ocispec.Descriptor, at int64, into func([]byte) error) error
}

// A Downloader writes the files of a tag into a directory.
type Downloader struct {
	From     Registry
	Progress Progress // may be nil
}

// Download writes the file that at names into dir, or the files below at if that is a directory. It replaces files with
// other content. After an interruption, the next call continues.
func (d Downloader) Download(ctx context.Context, at fileset.Address, dir string) (report Report, err error) {
	image := "/" + at.Image() // of this registry, even if the name begins with a host
	var all fileset.Set
	var refused []string
	if report.Digest, all, refused, err = d.list(ctx, at); err != nil {
		return report, err
	}
	files, top := all.Below(at.Name), at.Name
	if f, is := all.Find(at.Name); is {
		files = fileset.Set{f}
		top = path.Dir("/" + at.Name)[1:]
	}
	if at.Name == "" {
		for _, title := range refused {
			report.Skipped = append(report.Skipped, Skip{title, fileset.NameRule})
		}
	}
	switch {
	case len(files) == 0 && at.Name != "":
		return report, fmt.Errorf("%s has no file %s; skerry show lists its files", at.Image(), at.Name)
	case len(files)+len(report.Skipped) == 0:
		return report, fmt.Errorf("%s has no files; to take files out of a container image, use --from", at.Image())
	}
	named := make(fileset.Set, len(files))
	for i, f := range files {
		named[i] = f
		named[i].Name = f.In(top)
	}
	err = writeAll(ctx, dir, named, d.Progress, &report, func(i int, from int64, into func([]byte) error) error {
		return d.From.Stream(ctx, image, ocispec.Descriptor{Digest: files[i].Digest, Size: files[i].Size}, from, into)
	})
	return report, err
}

// list returns the files of a tag, in the same way as /files/ finds them, and the titles that are no valid names.
func (d Downloader) list(
	ctx context.Context, at fileset.Address,
) (top digest.Digest, files fileset.Set, refused []string, err error) {
	queue := []string{at.Image()}
	for i := 0; i < len(queue) && i <= fileset.PartsMax; i++ {
		found, payload, err := d.From.Manifest(ctx, "/"+queue[i])
		if e, is := errors.AsType[*remote.Error](err); is && e.Status == http.StatusNotFound {
			if i > 0 { // the registry holds only some platforms
				continue
			}
			return "", nil, nil, fmt.Errorf("%s does not exist; skerry ls lists the repositories and their tags", at.Image())
		}
		if err != nil {
			return "", nil, nil, err
		}
		if i == 0 {
			top = found.Digest
		}
		m := manifest.Stored(payload)
		more, wrong := fileset.Of(m)
		files = fileset.Join(files, more)
		refused = append(refused, wrong...)
		for _, part := range m.Manifests[:min(len(m.Manifests), fileset.PartsMax)] {
			queue = append(queue, at.Repository+"@"+part.Digest.String())
		}
	}
	return top, files, refused, nil
}

// Save writes the selected files into dir, as [Downloader.Download] does.
func (s *Selection) Save(ctx context.Context, dir string) (report Report, err error) {
	report.Skipped = s.Skipped
	files := make(fileset.Set, len(s.files))
	for i, f := range s.files {
		files[i] = fileset.File{Name: f.name, Size: f.size, Created: f.modified}
		if files[i].Digest, err = hashFile(ctx, f.entry, newTally(nil, 0)); err != nil {
			return report, err
		}
	}
	err = writeAll(ctx, dir, files, nil, &report, func(i int, from int64, into func([]byte) error) error {
		f, err := openAt(ctx, s.files[i].entry, from, &share{of: newTally(nil, 0)})
		if err != nil {
			return err
		}
		defer f.Close()
		_, err = io.Copy(writerFunc(into), f)
		return err
	})
	return report, err
}

// A writerFunc is a function as an [io.Writer].
type writerFunc func([]byte) error

// Write implements [io.Writer].
func (f writerFunc) Write(p []byte) (int, error) {
	if err := f(p); err != nil {
		return 0, err
	}
	return len(p), nil
}

// A fetch passes the bytes of a file to into, starting at the offset from.
type fetch func(from int64, into func([]byte) error) error

// writeAll writes files into dir, and adds them to the report. get fetches the file with the index i.
func writeAll(
	ctx context.Context, dir string, files fileset.Set, show Progress, report *Report,
	get func(i int, from int64, into func([]byte) error) error,
) error {
	if err := os.MkdirAll(dir, 0o777); err != nil { //nolint:gosec // the umask decides, as for cp
		return err
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	done := newTally(show, 0)
	for _, f := range files {
		done.total += f.Size
	}
	for i, f := range files {
		part := &share{of: done}
		if why := obstacle(root, f.Name); why != "" {
			report.Skipped = append(report.Skipped, Skip{f.Name, why})
		} else {
			w := writer{root, f, part, func(from int64, into func([]byte) error) error { return get(i, from, into) }}
			if err := w.write(ctx); err != nil {
				return fmt.Errorf("download %s: %w", f.Name, err)
			}
			report.Files = report.Files + 1
			report.Bytes = report.Bytes + f.Size
		}
		part.reach(f.Size)
	}
	return nil
}

// obstacle returns why no file can have this name below root, or "". It creates the directory of the file.
func obstacle(root *os.Root, name string) string {
	info, err := root.Stat(name)
	if errors.Is(err, fs.ErrNotExist) {
		if err = root.MkdirAll(path.Dir(name), 0o777); errors.Is(err, syscall.ENOSPC) {
			return "" // the write reports it, and ends the download
		}
	} else if err == nil && !info.Mode().IsRegular() {
		return "the target has a directory or a device with this name"
	}
	switch {
	case err == nil:
		return ""
	case !errors.As(err, new(syscall.Errno)): // package os does not export this error
		return "a symbolic link in the target leads out of it"
	}
	return "the target cannot have this name: " + cause(err).Error()
}

// A writer writes one file.
type writer struct {
	root *os.Root
	file fileset.File
	part *share
	get  fetch
}

// errWrong is returned for bytes that do not match their digest.
var errWrong = errors.New("the bytes do not match their digest, so the file was not written; " +
	"run the command again, and if that fails, upload the file again")

// write gives the file its bytes, unless it has them already. The bytes collect under a temporary name, where the next
// call finds them.
func (w writer) write(ctx context.Context) error {
	if w.there() {
		return nil
	}
	temp := path.Join(path.Dir(w.file.Name), ".skerry-"+w.file.Digest.Encoded()[:16]+".part")
	if info, err := w.root.Lstat(temp); err == nil && !info.Mode().IsRegular() {
		return fmt.Errorf("%s is in the way; remove it", temp)
	}
	kept, err := w.fill(temp)
	if errors.Is(err, errWrong) && kept > 0 && ctx.Err() == nil { // perhaps only the kept beginning was wrong
		_, err = w.fill(temp)
	}
	if err != nil {
		return err
	}
	if !w.file.Created.IsZero() {
		_ = w.root.Chtimes(temp, time.Time{}, w.file.Created) // some file systems keep no times
	}
	return w.root.Rename(temp, w.file.Name)
}

// there reports whether the file exists with the right bytes.
func (w writer) there() bool {
	f, err := w.root.Open(w.file.Name)
	if err != nil {
		return false
	}
	defer f.Close()
	if info, err := f.Stat(); err != nil || info.Size() != w.file.Size {
		return false
	}
	d, err := w.file.Digest.Algorithm().FromReader(f)
	return err == nil && d == w.file.Digest
}

// fill completes the file temp, and returns how many bytes it had before. It removes a file with wrong bytes.
func (w writer) fill(temp string) (kept int64, err error) {
	f, err := w.root.OpenFile(temp, os.O_RDWR|os.O_CREATE, 0o666)
	if err != nil {
		return 0, err
	}
	check := w.file.Digest.Verifier()
	kept, err = io.Copy(check, f)
	if at := kept; err == nil && at < w.file.Size {
		err = w.get(at, func(p []byte) error {
			_, _ = check.Write(p) // never fails
			at += int64(len(p))
			w.part.reach(at)
			_, err := f.Write(p)
			return err
		})
	}
	if err == nil && !check.Verified() {
		return kept, errors.Join(errWrong, f.Close(), w.root.Remove(temp))
	}
	if err == nil {
		err = f.Sync()
	}
	return kept, errors.Join(err, f.Close())
}
