package registry

import (
	"cmp"
	"context"
	"errors"
	"html"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/fileset"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/meta"
)

// filePolicy is the Content-Security-Policy of files. The content is untrusted, and the console has the same origin.
const filePolicy = "sandbox; default-src 'none'"

// A fileRequest is a request below /files/.
type fileRequest struct {
	target                 // the manifest that the path names
	at     fileset.Address // the path
	found  digest.Digest   // of the manifest; empty until it is found
	caller Caller
}

// strangerKey is the key of the value that [WithStrangers] adds to a context.
type strangerKey struct{}

// WithStrangers sets the function that answers a request for a file if the request needs a login, or another login.
// Without such a function, the answer is 401 without a challenge.
func WithStrangers(ctx context.Context, answer http.HandlerFunc) context.Context {
	return context.WithValue(ctx, strangerKey{}, answer)
}

// serveFiles answers a request below /files/, and counts it.
func (h *frontHandler) serveFiles(w http.ResponseWriter, r *http.Request) {
	rec := h.metrics.begin(w)
	defer h.metrics.end(rec, r, kindFile)
	q, err := parseFile(r.URL)
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		rec.Header()["Allow"] = []string{methods(kindFile)}
		err = &httpError{
			status: http.StatusMethodNotAllowed, code: codeUnsupported,
			message: "files can only be read here; to change them, run skerry upload",
		}
	}
	if err == nil {
		if err = h.getFile(rec, r, &q); err != nil && translate(q.target, err).code != codeDenied {
			h.auditFile(r, &q, translate(q.target, err).status)
		}
	}
	if err != nil {
		h.failFile(rec, r, &q, err)
	}
}

// parseFile parses a path below /files/. An error is an *httpError.
func parseFile(u *url.URL) (q fileRequest, err error) {
	if strings.Contains(u.RawPath, "%2f") || strings.Contains(u.RawPath, "%2F") { // see parseRoute
		return q, &httpError{status: http.StatusBadRequest, message: "a slash must not be percent-encoded"}
	}
	q.at, err = fileset.Parse(strings.TrimPrefix(u.Path, fileset.Root))
	switch {
	case errors.Is(err, fileset.ErrNoReference):
		return q, &httpError{status: http.StatusNotFound, message: err.Error()}
	case err != nil:
		return q, &httpError{status: http.StatusBadRequest, message: err.Error()}
	}
	q.target, err = target{kind: kindManifest, ref: q.at.Reference}.complete(q.at.Repository, q.at.Reference)
	if err == nil && q.at.ByDigest != (q.digest != "") {
		err = digestInvalid(q.ref, "write REPOSITORY@ALGORITHM:HASH for a digest, and REPOSITORY:TAG for a tag")
	}
	return q, err
}

// getFile serves a file, or the list of a directory.
func (h *frontHandler) getFile(w http.ResponseWriter, r *http.Request, q *fileRequest) error {
	if err := h.resolveFile(w, r, q); err != nil {
		return err
	}
	m, _, err := h.lookUpFor(w, r, q.caller, q.target, true)
	if err != nil {
		return err
	}
	q.found = m.Digest
	f, found, err := h.findFile(w, r, q, q.at.Name)
	switch {
	case err != nil:
		return err
	case !found:
		return h.getDirectory(w, r, q)
	case f.Packed && strings.HasSuffix(r.URL.Path, "/"):
		return packedError(q, f)
	}
	return h.sendFile(w, r, q, f)
}

// resolveFile sets the repository that the name in q means, and the caller, who may pull from that repository.
func (h *frontHandler) resolveFile(w http.ResponseWriter, r *http.Request, q *fileRequest) (err error) {
	written := q.repo
	if h.origins != nil && h.origins.IsShort(written) {
		q.repo = h.origins.Locate(q.request(r, "")).Places[0]
	}

	q.caller, err = h.allowCaller(w, r, Access{q.repo, Pull})
	if q.repo == written || !isRefused(err) {
		return err
	}

	q.repo = written // the client's role may name only the short name
	if errors.Is(err, ErrUnauthorized) {
		r = asAnonymous(r) // otherwise a wrong password would count twice
	}
	q.caller, err = h.allowCaller(w, r, Access{q.repo, Pull})
	return err
}

// findFile returns a file of the manifest that q has found, with the time for Last-Modified.
func (h *frontHandler) findFile(
	w http.ResponseWriter, r *http.Request, q *fileRequest, name string,
) (f fileset.File, found bool, err error) {
	s := h.search(w, r, q, name, oneFile)
	files, err := s.searchManifest(q.found)
	if err != nil || len(files) == 0 {
		return f, false, err
	}
	f = files[0]
	f.Created, err = s.lastModified(q, f)
	return f, true, err
}

// packedDepthMax is down to which depth a 404 looks for a packed directory, for a better message.
const packedDepthMax = 3

// fileNotFound returns the error for a path that is neither a file nor a directory.
func (h *frontHandler) fileNotFound(w http.ResponseWriter, r *http.Request, q *fileRequest) error {
	if q.at.Name == "" {
		return &httpError{
			status: http.StatusNotFound,
			message: q.at.Image() + " has no files; only layers with a name are files; " +
				"if ORAS has packed its top directory, unpack it with skerry download",
		}
	}
	elements := strings.SplitN(q.at.Name, "/", packedDepthMax+1)
	for n := 1; n < len(elements); n++ {
		files, err := h.search(w, r, q, strings.Join(elements[:n], "/"), oneFile).searchManifest(q.found)
		if err == nil && len(files) > 0 && files[0].Packed {
			return packedError(q, files[0])
		}
	}
	return &httpError{status: http.StatusNotFound, message: q.at.Image() + " has no file " + q.at.Name}
}

func packedError(q *fileRequest, dir fileset.File) *httpError {
	return &httpError{
		status: http.StatusNotFound,
		message: q.at.Image() + " has the directory " + dir.Name + " only as an archive of ORAS; " +
			"unpack it with skerry download, and serve its files with skerry upload --replace",
	}
}

// countFile records that a client gets a file. The download is a pull, unless it is a range after the first byte.
func (h *frontHandler) countFile(r *http.Request, q *fileRequest) {
	h.auditFile(r, q, http.StatusOK)
	if first, _ := firstRange(r); first == 0 {
		h.countUse(r, q.caller.Name, q.repo, q.tag, q.found)
	}
}

// A rangeReader is a client that reads a file in ranges.
type rangeReader struct {
	blobDownload
	actor string
	at    fileset.Address
}

// readingPause is the least time between two audit records about the ranges of one reading. A management controller
// reads hundreds of ranges in a second.
const readingPause = time.Minute

// auditFile records a GET as the pull of the manifest, if pulls are recorded.
func (h *frontHandler) auditFile(r *http.Request, q *fileRequest, status int) {
	if h.audit == nil || !h.auditPulls || r.Method != http.MethodGet {
		return
	}
	if first, _ := firstRange(r); first != 0 && status == http.StatusOK {
		key := rangeReader{downloadOf(r, q.found), q.caller.Name, q.at}
		if last, known := h.rangeReaders.Get(key); known && time.Since(last) < readingPause {
			return
		}
		h.rangeReaders.Add(key, time.Now())
	}
	h.audit(r, Event{
		Action: Pull, Object: ObjectManifest, Caller: q.caller, Repo: q.repo, Reference: q.ref,
		Digest: cmp.Or(q.found, q.digest), Status: status,
	})
}

// failFile answers with err in one line of text, which firmware and curl show.
func (h *frontHandler) failFile(w http.ResponseWriter, r *http.Request, q *fileRequest, err error) {
	f := translate(q.target, err)
	h.logError(r, f)
	h.auditFailure(w, r, q.target, f, err)
	answer, is := r.Context().Value(strangerKey{}).(http.HandlerFunc)
	switch {
	case f.status == statusClientGone:
		return
	case f.status == http.StatusUnauthorized && is:
		answer(w, r)
		return
	case errors.Is(err, meta.ErrNotFound), errors.Is(err, meta.ErrRepositoryUnknown), f.code == codeManifestUnknown:
		if f.status == http.StatusNotFound && q.found == "" && f.cause == nil {
			f.message = q.at.Image() + " does not exist; skerry ls lists the repositories and their tags"
		}
	}
	adviseRetry(w.Header(), f, err)
	Refuse(w, f.status, f.message)
}

// Refuse answers a request for a file with one line of text.
func Refuse(w http.ResponseWriter, status int, message string) {
	refuse(w, status, typeText, plain.Line(message)+"\n")
}

// AskToSignIn answers a request for a file with 401, and with a page that has a link to the path signIn.
func AskToSignIn(w http.ResponseWriter, signIn string) {
	refuse(w, http.StatusUnauthorized, typeHTML, pageStart("Authentication required")+
		`<p><a href="`+html.EscapeString(signIn)+`">Sign in</a> to get this file. `+
		"A program must send a valid user name and password.</main>\n")
}

func refuse(w http.ResponseWriter, status int, kind, body string) {
	head := w.Header()
	guardFile(head)
	head.Set("Cache-Control", "no-store")
	head.Set("Content-Type", kind)
	head.Set("Content-Length", strconv.Itoa(len(body)))
	w.WriteHeader(status)
	_, _ = io.WriteString(w, body) // if this fails, the client has gone
}

// guardFile sets the headers that keep a browser from running what it gets.
func guardFile(head http.Header) {
	head[headNoSniff] = valueNoSniff
	head.Set("Content-Security-Policy", filePolicy)
}
