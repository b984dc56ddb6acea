package registry

import (
	"cmp"
	"context"
	"errors"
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
func (h *front) serveFiles(w http.ResponseWriter, r *http.Request) {
	rec := h.metrics.begin(w)
	defer h.metrics.end(rec, r, kindFile)
	q, err := parseFile(r.URL)
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		rec.Header()["Allow"] = []string{methods(kindFile)}
		err = &fault{
			status: http.StatusMethodNotAllowed, code: codeUnsupported,
			message: "files can only be read here; to change them, run skerry upload",
		}
	}
	if err == nil {
		if err = h.getFile(rec, r, &q); err != nil {
			h.auditFile(r, &q, translate(q.target, err).status)
		}
	}
	if err != nil {
		h.failFile(rec, r, &q, err)
	}
}

// parseFile parses a path below /files/. An error is a *fault.
func parseFile(u *url.URL) (q fileRequest, err error) {
	if strings.Contains(u.RawPath, "%2f") || strings.Contains(u.RawPath, "%2F") { // see parseRoute
		return q, &fault{status: http.StatusBadRequest, message: "a slash must not be percent-encoded"}
	}
	q.at, err = fileset.Parse(strings.TrimPrefix(u.Path, fileset.Root))
	switch {
	case errors.Is(err, fileset.ErrNoReference):
		return q, &fault{status: http.StatusNotFound, message: err.Error()}
	case err != nil:
		return q, &fault{status: http.StatusBadRequest, message: err.Error()}
	}
	q.target, err = target{kind: kindManifest, ref: q.at.Reference}.complete(q.at.Repository, q.at.Reference)
	if err == nil && q.at.ByDigest != (q.digest != "") {
		err = digestInvalid(q.ref, "write REPOSITORY@ALGORITHM:HASH for a digest, and REPOSITORY:TAG for a tag")
	}
	return q, err
}

// getFile serves a file, or the list of a directory.
func (h *front) getFile(w http.ResponseWriter, r *http.Request, q *fileRequest) error {
	seen := &auditWriter{ResponseWriter: w}
	actor, err := h.allow(seen, r, Access{q.repo, Pull})
	q.caller = seen.caller
	if err != nil {
		return err
	}
	q.caller.Name = actor
	m, _, err := h.lookUp(w, r, q.target, true)
	if err != nil {
		return err
	}
	q.found = m.Digest
	var below []fileset.Set
	for files, err := range h.fileSets(w, r, q.repo, m.Digest) {
		if err != nil {
			return err
		}
		if f, found := files.Find(q.at.Name); found {
			return h.sendFile(w, r, q, f)
		}
		below = append(below, files.Below(q.at.Name))
	}
	files := fileset.Join(below...)
	switch {
	case len(files) > 0:
		h.auditFile(r, q, http.StatusOK)
		sendList(w, r, q.at, files)
		return nil
	case q.at.Name == "":
		return &fault{status: http.StatusNotFound, message: q.at.Image() + " has no files; only layers with a name are files"}
	}
	return &fault{status: http.StatusNotFound, message: q.at.Image() + " has no file " + q.at.Name}
}

// countFile records that a client gets a file. The download is a pull, unless it is a range after the first byte.
func (h *front) countFile(r *http.Request, q *fileRequest) {
	h.auditFile(r, q, http.StatusOK)
	if first, _ := firstRange(r); first == 0 && pulls(r) {
		h.meta.Pulled(q.repo, q.tag, q.found)
		if h.notePull != nil {
			h.notePull(r, q.caller.Name, q.repo, q.tag, q.found)
		}
	}
}

// A reading is a client that reads a file in ranges.
type reading struct {
	sending
	actor string
	at    fileset.Address
}

// readingPause is the least time between two audit records about the ranges of one reading. A management controller
// reads hundreds of ranges in a second.
const readingPause = time.Minute

// auditFile records a GET as the pull of the manifest, if pulls are recorded.
func (h *front) auditFile(r *http.Request, q *fileRequest, status int) {
	if h.audit == nil || !h.auditPulls || r.Method != http.MethodGet {
		return
	}
	if first, _ := firstRange(r); first != 0 && status == http.StatusOK {
		key := reading{sendingTo(r, q.found), q.caller.Name, q.at}
		if last, known := h.readings.Get(key); known && time.Since(last) < readingPause {
			return
		}
		h.readings.Add(key, time.Now())
	}
	h.audit(r, Event{
		Action: Pull, Object: ObjectManifest, Caller: q.caller, Repo: q.repo, Reference: q.ref,
		Digest: cmp.Or(q.found, q.digest), Status: status,
	})
}

// failFile answers with err in one line of text, which firmware and curl show.
func (h *front) failFile(w http.ResponseWriter, r *http.Request, q *fileRequest, err error) {
	f := translate(q.target, err)
	h.logFault(r, f)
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
	line := plain.Line(message) + "\n"
	head := w.Header()
	guardFile(head)
	head.Set("Cache-Control", "no-store")
	head.Set("Content-Type", typeText)
	head.Set("Content-Length", strconv.Itoa(len(line)))
	w.WriteHeader(status)
	_, _ = io.WriteString(w, line) // if this fails, the client has gone
}

// guardFile sets the headers that keep a browser from running what it gets.
func guardFile(head http.Header) {
	head[headNoSniff] = valueNoSniff
	head.Set("Content-Security-Policy", filePolicy)
}
