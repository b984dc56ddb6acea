package registry

import (
	"errors"
	"net/http"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/meta"
)

// An Object is the kind of content that was pushed or deleted.
type Object string

// These are the objects. Setting or deleting a tag counts as an event of a manifest.
const (
	ObjectManifest Object = "manifest"
	ObjectBlob     Object = "blob"
)

// An Event is a push, a delete or a pull that has ended, whether it succeeded or not.
type Event struct {
	Action    Action // Push, Delete or Pull
	Object    Object
	Caller    Caller // zero if the Authorizer did not return one
	Repo      meta.RepoName
	Reference string          // the requested tag or digest; empty if it was invalid
	Digest    digest.Digest   // empty if it is unknown
	Tags      []string        // further tags that the push of a manifest has set, or the tags that a deleted one had
	Size      int64           // of the pushed content; 0 if nothing was pushed
	Source    meta.RepoName   // the repository that a blob was mounted from; empty if its bytes were sent
	Status    int             // the HTTP status; below 400 means success
	Why       string          // the reason for a failure; empty for the challenge that begins a login
	Verdict   admission.State // set if the manifest is not admitted
}

// A RefusalError is an error of an [Authorizer] with the facts for the audit log. The client gets only Err.
type RefusalError struct {
	Err    error
	Caller Caller
	Why    string
	OfPush bool // whether the request is a step of a push, even if it only reads
	// Withheld is true if the cause is a [*WithheldError].
	Withheld bool
}

func (e *RefusalError) Error() string { return e.Err.Error() }

// Unwrap returns Err.
func (e *RefusalError) Unwrap() error { return e.Err }

// begins reports whether the request only started an upload.
func (e Event) begins() bool {
	return e.Object == ObjectBlob && e.Action == Push && e.Status == http.StatusAccepted
}

// audited reports whether a request must be recorded, because it adds or removes content. The start of an upload
// counts, too, because a client without permission is refused there. The chunks of an upload do not count.
// A blob gets one record, when its upload completes or fails. A cancelled upload gets none.
func audited(r *http.Request, t target) bool {
	switch t.kind { //nolint:exhaustive // the other requests change nothing
	case kindManifest:
		return r.Method == http.MethodPut || r.Method == http.MethodDelete
	case kindBlob:
		return r.Method == http.MethodDelete
	case kindUploads:
		return r.Method == http.MethodPost
	case kindUpload:
		return r.Method == http.MethodPut
	}
	return false
}

// An auditWriter is a response writer that collects the data of an [Event].
type auditWriter struct {
	http.ResponseWriter
	status  int
	caller  Caller
	size    int64
	source  meta.RepoName
	tags    []string // of a manifest that is deleted
	why     string
	verdict admission.State
	passed  bool // whether the request was forwarded to another node, which records it
	omitted bool // whether the request succeeded without any effect
}

// omitEvent prevents the event of a request that had no effect. It does nothing if w is not an auditWriter.
func omitEvent(w http.ResponseWriter) {
	if seen, ok := w.(*auditWriter); ok {
		seen.omitted = true
	}
}

// addDetails adds the size of the pushed content to the event, and the repository that a blob was mounted from. It does
// nothing if w is not an auditWriter.
func addDetails(w http.ResponseWriter, size int64, source meta.RepoName) {
	if seen, ok := w.(*auditWriter); ok {
		seen.size, seen.source = size, source
	}
}

// addTags adds the tags of a manifest that is deleted to the event. It does nothing if w is not an auditWriter.
func addTags(w http.ResponseWriter, tags []meta.Tag) {
	if seen, ok := w.(*auditWriter); ok {
		for _, t := range tags {
			seen.tags = append(seen.tags, string(t))
		}
	}
}

// auditPart records the deletion of a manifest that went along with the one that r names. It does nothing if w is not
// an auditWriter.
func (h *frontHandler) auditPart(w http.ResponseWriter, r *http.Request, repo meta.RepoName, part meta.StoredManifest) {
	if seen, ok := w.(*auditWriter); ok {
		own := &auditWriter{ResponseWriter: w, status: http.StatusAccepted, caller: seen.caller}
		addTags(own, part.Tags)
		h.audit(r, own.event(r, target{kind: kindManifest, repo: repo, ref: part.Digest.String(), digest: part.Digest}))
	}
}

// auditFailure adds the reason for a failure to the event of a request. If the request has no event, and is a refused
// pull, auditFailure records it. f is the response to err.
func (h *frontHandler) auditFailure(w http.ResponseWriter, r *http.Request, t target, f *httpError, err error) {
	seen, audited := w.(*auditWriter)
	if !audited {
		seen = &auditWriter{ResponseWriter: w, status: f.status}
	}
	seen.why = f.message
	if f.status == http.StatusUnauthorized {
		seen.why = ""
	}
	seen.verdict = deniedState(err)
	refusal, explained := errors.AsType[*RefusalError](err)
	if explained {
		seen.caller, seen.why = refusal.Caller, refusal.Why
	}
	read := r.Method == http.MethodGet || r.Method == http.MethodHead
	refused := explained || f.code == codeDenied || admission.Denied(err)
	if audited || h.audit == nil || !read || isOwn(r) || !refused {
		return
	}
	if !explained { // an allowed pull does not keep its caller
		_, _ = h.allow(seen, r, Access{t.repo, Pull})
	}
	e := seen.event(r, t)
	if explained && refusal.OfPush {
		e.Action = Push
	}
	h.audit(r, e)
}

// WriteHeader implements [http.ResponseWriter].
func (w *auditWriter) WriteHeader(status int) {
	if w.status == 0 {
		w.status = status
	}
	w.ResponseWriter.WriteHeader(status)
}

// Unwrap lets [http.ResponseController] use the original writer.
func (w *auditWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// event returns the event of a request that has ended.
func (w *auditWriter) event(r *http.Request, t target) Event {
	e := Event{
		Action: Push, Object: ObjectBlob, Caller: w.caller, Repo: t.repo, Digest: t.digest,
		Tags: append(w.tags, w.Header()["Oci-Tag"]...),
		Size: w.size, Source: w.source, Status: w.status, Why: w.why, Verdict: w.verdict,
	}
	switch t.kind {
	case kindManifest:
		e.Object, e.Reference = ObjectManifest, t.ref
	case kindTags, kindReferrers, kindCatalog, kindBase:
		e.Object = ObjectManifest
	case kindBlob:
		e.Reference = t.digest.String()
	default:
		e.Digest = uploaded(r)
		e.Reference = e.Digest.String()
	}
	switch r.Method {
	case http.MethodDelete:
		e.Action = Delete
	case http.MethodGet, http.MethodHead:
		e.Action = Pull
		if e.Status == 0 { // the handler has only written the manifest
			e.Status = http.StatusOK
		}
	}
	if d := w.Header().Get(headDigest); d != "" {
		e.Digest = digest.Digest(d)
	}
	if e.Status == 0 {
		e.Status = statusClientGone
	}
	return e
}

// uploaded returns the digest in the query of an upload, or "".
func uploaded(r *http.Request) digest.Digest {
	q := r.URL.Query()
	for _, s := range []string{q.Get("digest"), q.Get("mount")} {
		if d, err := parseDigest(s); err == nil {
			return d
		}
	}
	return ""
}
