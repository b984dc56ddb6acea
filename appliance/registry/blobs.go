package registry

import (
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/tls"
)

// touchBefore is the least lease that a client gets when it asks whether a blob exists. The client relies on the blob
// until it pushes the manifest, so a shorter lease is renewed.
const touchBefore = 12 * time.Hour

const (
	// smallBytes is the size up to which a blob is read into memory and sent at once. Then a read error can still be
	// answered with a status. Sendfile would save nothing for such blobs.
	smallBytes = 64 << 10
)

// Deltas sends layers to other registries as differences from older layers. It must be safe for concurrent use.
type Deltas interface {
	// Announce sets the headers that tell other registries to ask for deltas.
	Announce(head http.Header)
	// Serve answers a request for a delta, from an actor that may pull from repo. If it returns false, it has written
	// nothing, and the whole layer is sent.
	Serve(w http.ResponseWriter, r *http.Request, repo meta.RepoName, layer meta.Blob, actor string) bool
}

// headBlob answers whether a blob exists, which clients ask before they push it. It answers 404 for a blob whose bytes
// are missing or in quarantine, even if the metadata has it. So the client pushes the blob again, which repairs it. GET
// answers 500 for such a blob.
func (h *frontHandler) headBlob(w http.ResponseWriter, r *http.Request, t target) error {
	if _, err := h.allow(w, r, Access{t.repo, Pull}); err != nil {
		return err
	}
	if _, err := h.confirmedBlob(w, r, t.repo, t.digest); err != nil {
		return err
	}
	h.notifyPulled(t.repo, t.digest)

	// Another node may just have received a blob that is remote or lost here.
	return h.confirmRefusal(r.Context(), func() error { return h.headLinked(w, r, t) })
}

// headLinked is headBlob for a blob that the repository has.
func (h *frontHandler) headLinked(w http.ResponseWriter, r *http.Request, t target) error {
	b, err := h.meta.Blob(t.repo, t.digest)
	if err != nil {
		return err
	}
	if b.Remote {
		return h.headClaimed(w, r, t, b)
	}
	h.recheck(r, b)
	err = h.stat(r.Context(), b)
	if errors.Is(err, blobstore.ErrNotFound) {
		if now, failed := h.meta.Blob(t.repo, t.digest); failed == nil && now.Remote { // the blob was just evicted
			return h.headClaimed(w, r, t, now)
		}
	}
	if errors.Is(err, blobstore.ErrDigest) {
		return unknown(t)
	}
	if err != nil {
		return err // translate turns blobstore.ErrNotFound into 404
	}
	if time.Until(b.Lease) < touchBefore {
		if _, err := h.allow(discardWriter{}, r, Access{t.repo, Push}); err == nil {
			h.meta.Touch(b)
		}
	}
	blobHeaders(w.Header(), b, true)
	if b.Fetched {
		w.Header()["Cache-Status"] = valueCached
	}
	return nil
}

// headClaimed answers HEAD for a blob that is in another registry. A client that may push gets 404, so that it pushes
// the blob. Other clients get the headers, because GET will fetch the blob.
func (h *frontHandler) headClaimed(w http.ResponseWriter, r *http.Request, t target, b meta.Blob) error {
	if _, err := h.allow(discardWriter{}, r, Access{t.repo, Push}); err == nil && !fromOllama(r) {
		return unknown(t)
	}
	blobHeaders(w.Header(), b, true)
	return nil
}

// blobHeaders sets the headers of an answer with a blob.
func blobHeaders(head http.Header, b meta.Blob, length bool) {
	d := b.Digest.String()
	values := [...]string{d, `"` + d + `"`, ""}
	head["Content-Type"] = valueStream
	head["Accept-Ranges"] = valueBytes
	head[headDigest] = values[0:1:1]
	head["Etag"] = values[1:2:2]
	if length {
		values[2] = strconv.FormatInt(b.Size, 10)
		head["Content-Length"] = values[2:3:3]
	}
}

// getBlob serves a blob or ranges of it, or 304 if the client has it already.
func (h *frontHandler) getBlob(w http.ResponseWriter, r *http.Request, t target) error {
	caller, err := h.allowCaller(w, r, Access{t.repo, Pull})
	if err != nil {
		return err
	}
	repo := h.repository(t.repo, caller.Name)
	b, err := repo.confirmedBlob(w, r, t.repo, t.digest)
	if err != nil {
		return err
	}

	// A private image may have arrived since the authorization. A delta could tell bytes of its layers.
	if repo.noDeltas = h.hidesAny(r.Context(), caller, t.repo); repo.noDeltas {
		if err := h.private.CheckBlob(r.Context(), t.repo, t.digest); err != nil {
			return h.refusalFor(w, r, t.repo, err)
		}
	}
	return repo.send(w, r, t, b)
}

// trySendDelta answers a request that asks for a delta of b, and reports whether it did.
func (r repository) trySendDelta(w http.ResponseWriter, req *http.Request, b meta.Blob) bool {
	return r.deltas != nil && !r.noDeltas && req.URL.RawQuery != "" && r.deltas.Serve(w, req, r.name, b, r.actor)
}

// serve looks up a blob, and sends it.
func (r repository) serve(w http.ResponseWriter, req *http.Request, t target) error {
	b, err := r.confirmedBlob(w, req, r.name, t.digest)
	if err != nil {
		return err
	}
	return r.send(w, req, t, b)
}

// send answers a request for a blob that the repository has.
func (r repository) send(w http.ResponseWriter, req *http.Request, t target, b meta.Blob) error {
	r.notifyPulled(t.repo, t.digest)
	if fromOllama(req) {
		r.announceLocation(w, b)
	}
	if b.Remote && r.origins != nil && !onlyChecks(req) { // even if another node fetches, because this one serves the tag
		response := &recorder{ResponseWriter: w}
		w = response
		defer r.watchDelivery(b, response)()
	}
	if b.Remote && r.tryForward(w, req) || r.trySendDelta(w, req, b) {
		return nil
	}
	if b.Size <= smallBytes && !conditional(req) && !b.Remote {
		return r.sendSmall(w, req, b)
	}
	r.recheck(req, b)
	// ollama would follow a redirect to a store on the same host, whose response has no Location.
	if r.redirect != nil && !b.Remote && !severalRanges(req) && !fromOllama(req) {
		sent, err := r.redirectToStore(w, req, b)
		if sent || err != nil {
			return err
		}
	}
	return r.sendFile(w, req, b)
}

// sendFile opens a blob, and sends all of it or the requested ranges.
func (r repository) sendFile(w http.ResponseWriter, req *http.Request, b meta.Blob) error {
	f, begun, err := r.openWithEarlyHeaders(w, req, b)
	if err != nil && begun {
		r.log.WarnContext(req.Context(), "blob cut short", "repo", r.name, "digest", b.Digest, "err", err)
		return nil
	}
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }() // nothing was written
	if conditional(req) {
		blobHeaders(w.Header(), b, false)
		http.ServeContent(tls.BulkWriter(headersFirst(w, b), req), req, "", time.Time{}, r.logReadErrors(req.Context(), b, f))
		r.recordDownload(req, b, contentLength(w.Header()))
		return nil
	}
	blobHeaders(w.Header(), b, true)
	err = sendLarge(w, req, f)
	var failed *net.OpError
	if req.Context().Err() != nil || errors.As(err, &failed) && failed.Op == "write" { // the client has gone
		return nil
	}
	r.recordDownload(req, b, b.Size)
	if err != nil { // the answer has begun, so only the missing rest tells the client, which then repeats the request
		r.log.WarnContext(req.Context(), "blob cut short", "repo", r.name, "digest", b.Digest, "err", err)
	}
	return nil
}

// redirectToStore redirects the client to the object store, if that is allowed. It checks first that the blob is there,
// because the client would not understand the error of the object store.
func (r repository) redirectToStore(w http.ResponseWriter, req *http.Request, b meta.Blob) (bool, error) {
	to, err := r.redirect(req, b.Digest)
	if err != nil || to == "" {
		return false, err
	}
	err = r.stat(req.Context(), b)
	if errors.Is(err, blobstore.ErrNotFound) {
		return false, nil // the blob may be in another registry
	}
	if err != nil {
		return false, bytesMissing(b.Digest, err)
	}
	head := w.Header()
	head[headDigest] = []string{b.Digest.String()}
	head["Cache-Control"] = []string{"no-store"} // the URL expires
	head["Location"] = []string{to}
	head["Content-Length"] = valueZero
	w.WriteHeader(http.StatusTemporaryRedirect)
	r.recordDownload(req, b, b.Size)
	return true, nil
}

// conditional reports whether a request has headers that may make the answer shorter than the blob.
func conditional(r *http.Request) bool {
	return r.Header["Range"] != nil || r.Header["If-None-Match"] != nil || r.Header["If-Match"] != nil
}

// severalRanges reports whether a request asks for several ranges, as partial pulls of zstd:chunked do. Object stores
// answer such requests with the whole blob or an error. Therefore this registry reads the ranges one by one, and sends
// them itself.
func severalRanges(r *http.Request) bool { return strings.Contains(r.Header.Get("Range"), ",") }

// buffers has buffers for small blobs. One more byte shows that a file is too long.
//
//nolint:gochecknoglobals // a pool has no visible state
var buffers = sync.Pool{New: func() any { return new([smallBytes + 1]byte) }}

// sendSmall reads the whole blob before it answers. That takes one read and one write, and a read error can still be
// answered with a status.
func (r repository) sendSmall(w http.ResponseWriter, req *http.Request, b meta.Blob) error {
	buf := buffers.Get().(*[smallBytes + 1]byte)
	defer buffers.Put(buf)
	if err := r.blobs.Read(req.Context(), b.Digest, b.Size, buf[:]); err != nil {
		return bytesMissing(b.Digest, err)
	}
	blobHeaders(w.Header(), b, true)
	tls.Send(w, req, buf[:b.Size])
	return nil
}

// sendLarge copies a blob to the client. The kernel copies files with sendfile. If TLS is used, w is wrapped, or the
// bytes are not in a file, sendLarge copies in large pieces. For 256 MiB over loopback HTTP, the server needs 20 ms of
// CPU time with sendfile, 65 ms in pieces of 256 KiB, and 102 ms in those of io.Copy.
func sendLarge(w http.ResponseWriter, r *http.Request, f io.Reader) error {
	if _, file := f.(*os.File); file && r.TLS == nil {
		if kernel, ok := w.(io.ReaderFrom); ok {
			_, err := kernel.ReadFrom(f)
			return err
		}
	}
	_, err := tls.Copy(w, r, f)
	return err
}

// discardWriter keeps only the header. It is for questions that must not change the response to the client.
type discardWriter http.Header

// Header implements [http.ResponseWriter].
func (w discardWriter) Header() http.Header { return http.Header(w) }

// Write implements [http.ResponseWriter].
func (discardWriter) Write(p []byte) (int, error) { return len(p), nil }

// WriteHeader implements [http.ResponseWriter].
func (discardWriter) WriteHeader(int) {}
