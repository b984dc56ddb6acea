package registry

import (
	"bytes"
	"context"
	"errors"
	"io"
	"mime"
	"net/http"
	"path"
	"strconv"
	"strings"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/fileset"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/tls"
)

const (
	typeText = "text/plain; charset=utf-8"
	typeHTML = "text/html; charset=utf-8"
)

// A peerBlobOpener is a [Blobs] with blobs on other nodes.
type peerBlobOpener interface {
	// OpenHeld opens a blob on the disk of any node. The first read is expected at off.
	OpenHeld(ctx context.Context, d digest.Digest, off int64) (io.ReadSeekCloser, error)
}

// An unverifiedBlob gives bytes to its reader before their digest was compared, unless the reader waits first. Every
// such result of [Blobs] or [Origins] must implement it.
type unverifiedBlob interface{ AwaitVerified() error }

// sendFile serves a file or one range of it. Firmware checks no digests, so it sends only bytes of a verified blob
// (I6). It never redirects, because UEFI does not follow.
func (h *frontHandler) sendFile(w http.ResponseWriter, r *http.Request, q *fileRequest, f fileset.File) error {
	b, err := h.confirmedBlob(w, r, q.repo, f.Digest)
	if errors.Is(err, meta.ErrNotFound) {
		return &httpError{
			status:  http.StatusNotFound,
			message: q.at.Image() + " names the file " + f.Name + ", but lacks its bytes; upload the file again",
		}
	}
	if err != nil {
		return err
	}
	h.notifyPulled(q.repo, b.Digest)
	repo := h.repository(q.repo, q.caller.Name)
	if b.Remote && r.Method == http.MethodGet && repo.tryForward(w, r) {
		return nil
	}
	ctx, cancel := context.WithCancelCause(r.Context())
	defer cancel(nil)
	r = fileConditions(ctx, r, q, f)
	body, err := repo.openFile(r, b, cancel)
	if err != nil {
		return err
	}
	defer func() { _ = body.Close() }() // nothing was written
	h.countFile(r, q)
	typeHeaders(w.Header(), r, f)
	h.cacheHeaders(w.Header(), r, q, f)
	http.ServeContent(tls.BulkWriter(w, r), r, "", f.Created, repo.logReadErrors(ctx, b, body))
	return nil
}

// fileConditions returns r with ctx, and without the headers that must not shorten the answer.
func fileConditions(ctx context.Context, r *http.Request, q *fileRequest, f fileset.File) *http.Request {
	r = r.Clone(ctx)
	if severalRanges(r) { // the answer would have several parts, which firmware cannot read
		r.Header.Del("Range")
	}
	// A tag can go back to an older file. So only the exact time shows that the client has the file.
	since, err := http.ParseTime(r.Header.Get("If-Modified-Since"))
	if err == nil && q.digest == "" && since.Unix() != f.Created.Unix() {
		r.Header.Del("If-Modified-Since")
	}
	return r
}

// openFile opens the verified bytes of b. If they have not arrived after beginMax, it ends the context of req with
// giveUp. The transfer goes on without the client.
func (r repository) openFile(req *http.Request, b meta.Blob, giveUp func(error)) (io.ReadSeekCloser, error) {
	switch {
	case req.Method == http.MethodHead: // only the size is needed
		if !b.Remote {
			if err := r.stat(req.Context(), b); err != nil && !errors.Is(err, blobstore.ErrNotFound) {
				return nil, bytesMissing(b.Digest, err)
			}
		}
		return nopSeekCloser{io.NewSectionReader(bytes.NewReader(nil), 0, b.Size)}, nil
	case b.Size <= smallBytes && !b.Remote: // Read compares the digest each time
		buf := make([]byte, b.Size+1)
		if err := r.blobs.Read(req.Context(), b.Digest, b.Size, buf); err != nil {
			return nil, bytesMissing(b.Digest, err)
		}
		return nopSeekCloser{bytes.NewReader(buf[:b.Size])}, nil
	}
	late := fetchInProgress()
	timer := time.AfterFunc(beginMax, func() { giveUp(late) })
	f, err := r.openSized(req, b, func() (io.ReadSeekCloser, error) { return r.openVerified(req, b) })
	if timer.Stop() {
		return f, err
	}
	if err == nil {
		_ = f.Close() // nothing was written
	}
	return nil, late
}

// openVerified opens b, and waits until no byte of it is unverified.
func (r repository) openVerified(req *http.Request, b meta.Blob) (f io.ReadSeekCloser, err error) {
	if held, is := r.blobs.(peerBlobOpener); is && !b.Remote {
		first, _ := firstRange(req)
		if f, err = held.OpenHeld(req.Context(), b.Digest, max(0, min(first, b.Size-1))); err != nil {
			return nil, bytesMissing(b.Digest, err)
		}
	} else if f, err = r.openFor(req, b); err != nil {
		return nil, err
	}
	coming, is := f.(unverifiedBlob)
	if !is {
		return r.ifStored(b, f)
	}
	if err = coming.AwaitVerified(); err == nil {
		return f, nil
	}
	_ = f.Close() // nothing was written
	if errors.Is(err, blobstore.ErrFull) || errors.Is(err, context.Canceled) || errors.As(err, new(*remote.Error)) {
		return nil, err
	}
	return nil, &httpError{
		status: http.StatusServiceUnavailable, code: codeUnavailable, cause: err,
		message: "the upstream registry sent the file incomplete or with wrong bytes, so nothing of it is served; try again",
	}
}

// ifStored returns f if b is stored in this registry by now. Otherwise nothing shows that f has verified bytes.
func (r repository) ifStored(b meta.Blob, f io.ReadSeekCloser) (io.ReadSeekCloser, error) {
	if !b.Remote {
		return f, nil
	}
	if now, err := r.meta.Blob(r.name, b.Digest); err == nil && !now.Remote {
		return f, nil
	}
	_ = f.Close() // nothing was written
	return nil, fetchInProgress()
}

// fetchInProgress returns the httpError for a file that has not arrived yet.
func fetchInProgress() *httpError {
	return &httpError{
		status: http.StatusServiceUnavailable, code: codeUnavailable,
		message: "the file is still being fetched, and is sent only when it is complete and verified; try again, " +
			"or ask an administrator to run skerry import before machines need it",
	}
}

// nopSeekCloser is a blob in memory.
type nopSeekCloser struct{ io.ReadSeeker }

// Close implements [io.Closer].
func (nopSeekCloser) Close() error { return nil }

// typeHeaders sets the headers that tell a client what to do with a file.
func typeHeaders(head http.Header, r *http.Request, f fileset.File) {
	guardFile(head)
	name, kind, disposition := path.Base(f.Name), fileType(f.Name), "attachment"
	switch ending := strings.ToLower(path.Ext(name)); {
	case f.Packed:
		kind = "application/gzip"
		disposition = mime.FormatMediaType(disposition, map[string]string{"filename": name + ".tar.gz"})
	case name == indexPage:
		kind, disposition = typeHTML, ""
		head.Set("Content-Security-Policy", listPolicy)
	case ending == ".html" || ending == ".htm": // pip and Wget read links only from this type; a browser saves the file
		head.Set("Vary", "Accept, User-Agent")
		if wantsPage(r) || fromWget(r) {
			kind = typeHTML
		}
	case kind == typeText:
		disposition = ""
	}
	head.Set("Content-Type", kind)
	if disposition != "" {
		head.Set("Content-Disposition", disposition)
	}
}

// cacheHeaders sets the headers that tell caches how long they may keep a file.
func (h *frontHandler) cacheHeaders(head http.Header, r *http.Request, q *fileRequest, f fileset.File) {
	head.Set("Etag", `"`+f.Digest.String()+`"`)
	keep := "no-cache"
	if q.digest != "" {
		keep = "max-age=31536000, immutable"
	}
	switch {
	case h.isPublic(q.repo):
	case r.Header["Cookie"] != nil: // the file must not outlast the session of a browser
		keep = "no-store"
	default:
		keep = "private, " + keep
	}
	head.Set("Cache-Control", keep)
}

// isPublic reports whether everybody may read the files of a repository.
func (h *frontHandler) isPublic(repo meta.RepoName) bool { return h.public != nil && h.public(repo) }

// fileType returns the Content-Type of a file. The uploader cannot choose it, and a browser runs none of the results.
func fileType(name string) string {
	switch strings.ToLower(path.Ext(name)) {
	case ".efi": // UEFI starts only what has a type or an ending that it knows
		return "application/efi"
	case ".asc", ".cfg", ".conf", ".ign", ".ini", ".ipxe", ".json", ".ks", ".log", ".md", ".repo", ".sh", ".sha256",
		".toml", ".treeinfo", ".txt", ".yaml", ".yml":
		return typeText
	}
	return valueStream[0]
}

// firstRange returns the one range that r asks for. first is negative for the last bytes of a file, and size is 0 for
// all bytes from first on. Without such a range, both numbers are 0.
func firstRange(r *http.Request) (first, size int64) {
	spec, is := strings.CutPrefix(r.Header.Get("Range"), "bytes=")
	if !is || severalRanges(r) {
		return 0, 0
	}
	from, to, _ := strings.Cut(spec, "-")
	first, noFirst := strconv.ParseInt(strings.TrimSpace(from), 10, 64)
	last, noLast := strconv.ParseInt(strings.TrimSpace(to), 10, 64)
	switch {
	case noFirst == nil && noLast == nil && last >= first:
		return first, min(last-first, 1<<62) + 1
	case noFirst == nil:
		return first, 0
	case noLast == nil && last > 0:
		return -last, last
	}
	return 0, 0
}

// RequestParts is the [Weight] of an ordinary request.
const RequestParts = 16

// Weight returns how much r counts for the limits on requests per second, from 1 to [RequestParts]. A range of a file
// counts by its share of 1 MiB, because management controllers read ISO images in small pieces.
func Weight(r *http.Request) int {
	const partBytes = 1 << 20 / RequestParts
	if !strings.HasPrefix(r.URL.Path, fileset.Root) || r.Header["If-Range"] != nil { // which may give the whole file
		return RequestParts
	}
	if _, size := firstRange(r); size > 0 {
		return int(min((size+partBytes-1)/partBytes, RequestParts))
	}
	return RequestParts
}
