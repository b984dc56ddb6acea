package registry

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"os"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/distribution/distribution/v3"
	"github.com/distribution/distribution/v3/registry/api/errcode"
	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/trust"
	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/meta"
)

var (
	// ErrUnauthorized means that the caller must log in, or log in again: 401. A [*ChallengeError] also says how.
	ErrUnauthorized = errors.New("authentication required")
	// ErrDenied means that the caller is known but has no permission: 403.
	ErrDenied = errors.New("permission denied")
	// ErrUnsure means that the caller or its permissions cannot be determined now: 503.
	ErrUnsure = errors.New("permissions unknown")
	// ErrManifest means that a payload is no manifest that this registry accepts. The text after it is for the client.
	ErrManifest = manifest.ErrInvalid
)

// ImmutableText is the refusal to change an immutable tag.
const ImmutableText = "the tag is immutable; push another tag, or ask the owner of the rule to change it: " +
	"an administrator of the registry or of the namespace"

// A DeniedError is [ErrDenied] with a reason for the client.
type DeniedError struct{ Reason string }

func (e *DeniedError) Error() string { return e.Reason }

// Unwrap returns [ErrDenied].
func (*DeniedError) Unwrap() error { return ErrDenied }

// denied returns the httpError for [ErrDenied].
func denied(err error) *httpError {
	message := "requested access to the resource is denied; ask an administrator for a role on the repository"
	if e, is := errors.AsType[*DeniedError](err); is {
		message = e.Reason
	}
	return &httpError{status: http.StatusForbidden, code: codeDenied, message: message}
}

// These are the error codes of the distribution specification. It has no others below 500. From 500 on it defines none,
// so the last four come from this package or from distribution.
const (
	codeBlobUnknown         = "BLOB_UNKNOWN"
	codeUploadInvalid       = "BLOB_UPLOAD_INVALID"
	codeUploadUnknown       = "BLOB_UPLOAD_UNKNOWN"
	codeDigestInvalid       = "DIGEST_INVALID"
	codeManifestBlobUnknown = "MANIFEST_BLOB_UNKNOWN"
	codeManifestInvalid     = "MANIFEST_INVALID"
	codeManifestUnknown     = "MANIFEST_UNKNOWN"
	codeNameInvalid         = "NAME_INVALID"
	codeNameUnknown         = "NAME_UNKNOWN"
	codeSizeInvalid         = "SIZE_INVALID"
	codeTagInvalid          = "TAG_INVALID" // "Legacy Docker support error codes"
	codeUnauthorized        = "UNAUTHORIZED"
	codeDenied              = "DENIED"
	codeTooMany             = "TOOMANYREQUESTS"
	codeUnsupported         = "UNSUPPORTED"

	codeUnknown         = "UNKNOWN"
	codeUnavailable     = "UNAVAILABLE"
	codeFull            = "INSUFFICIENT_STORAGE"
	codeBlobUnavailable = "BLOB_UNAVAILABLE"
)

// statusClientGone is recorded if the client has gone before the answer. No client sees it.
const statusClientGone = 499

// retryAfter is the header Retry-After of a 503, in seconds. In most cases a new leader is elected within that time.
const retryAfter = "2"

// An httpError is an error with its answer. The message and the detail are for the client, and the cause is for the
// log.
type httpError struct {
	status  int
	code    string
	message string
	detail  any // encoded as JSON; nil for none
	cause   error
	brief   bool // the cluster works, so another attempt will probably succeed
}

// Error implements error.
func (e *httpError) Error() string {
	if e.cause != nil {
		return e.message + ": " + e.cause.Error()
	}
	return e.message
}

// Unwrap returns the cause.
func (e *httpError) Unwrap() error { return e.cause }

// nameInvalid returns the httpError for an invalid name of a repository.
func nameInvalid(name, rule string) *httpError {
	return &httpError{
		status: http.StatusBadRequest, code: codeNameInvalid, message: "invalid repository name: " + rule,
		detail: map[string]string{"name": name},
	}
}

// tagInvalid returns the httpError for an invalid tag.
func tagInvalid(tag string) *httpError {
	return &httpError{
		status: http.StatusBadRequest, code: codeTagInvalid,
		message: "invalid tag: at most 128 letters, digits, . _ - and neither . nor - first",
		detail:  map[string]string{"tag": tag},
	}
}

// digestInvalid returns the httpError for an invalid digest.
func digestInvalid(d, rule string) *httpError {
	return &httpError{
		status: http.StatusBadRequest, code: codeDigestInvalid, message: "invalid digest: " + rule,
		detail: map[string]string{"digest": d},
	}
}

// bytesMissing returns the httpError for a blob that is in the metadata but cannot be read. If the reason is an
// unavailable store or another registry, it returns the cause itself.
func bytesMissing(d digest.Digest, cause error) error {
	var foreign *remote.Error
	if errors.Is(cause, blobstore.ErrUnavailable) || errors.Is(cause, blobstore.ErrRefused) || ofStore(cause) ||
		errors.Is(cause, context.Canceled) || errors.As(cause, &foreign) || noDescriptors(cause) {
		return cause
	}
	return &httpError{
		status: http.StatusInternalServerError, code: codeBlobUnavailable,
		message: "the blob is missing or corrupt on this node; push the blob again to repair it",
		detail:  map[string]string{"digest": d.String()}, cause: cause,
	}
}

// A bodyReadError is a failure to read the request body, as opposed to a failure to store it.
type bodyReadError struct{ cause error }

// Error implements error.
func (e *bodyReadError) Error() string { return "read request body: " + e.cause.Error() }

// Unwrap returns the cause.
func (e *bodyReadError) Unwrap() error { return e.cause }

// translate turns an error into an answer. It is the only place that does so. t is the target of the request.
func translate(t target, err error) *httpError {
	var (
		f         *httpError
		body      *bodyReadError
		tooLarge  *http.MaxBytesError
		missing   *meta.MissingError
		immutable *meta.ImmutableError
		limit     *LimitError
		foreign   *remote.Error
		refused   *trust.RefusedError
		quota     *meta.QuotaError
		store     *blobstore.ReasonError
	)
	switch {
	case errors.As(err, &f):
		return f
	case admission.Denied(err):
		return admissionError(err)
	case errors.As(err, &store): // even if the blob came from another registry
		return storeError(store, err)
	case errors.As(err, &foreign):
		return foreignError(t, foreign)
	case errors.As(err, &refused):
		return &httpError{status: http.StatusForbidden, code: codeDenied, message: refused.Error()}
	case errors.As(err, &limit):
		return &httpError{status: http.StatusTooManyRequests, code: codeTooMany, message: limit.Error()}
	case errors.Is(err, ErrUnauthorized):
		return unauthorized(t)
	case errors.Is(err, ErrDenied):
		return denied(err)
	case errors.As(err, &tooLarge):
		return &httpError{
			status: http.StatusRequestEntityTooLarge, code: codeManifestInvalid,
			message: "the manifest is too large: the limit is " + strconv.FormatInt(tooLarge.Limit, 10) + " bytes",
		}
	case errors.As(err, &body):
		return bodyError(t, body)
	case errors.Is(err, ErrManifest):
		return &httpError{status: http.StatusBadRequest, code: codeManifestInvalid, message: err.Error()}
	case errors.As(err, &missing):
		return &httpError{
			status: http.StatusNotFound, code: codeManifestBlobUnknown,
			message: "the manifest refers to blobs or manifests that are not in the repository; push them first",
			detail:  map[string][]digest.Digest{"digests": missing.Digests},
		}
	case errors.As(err, &immutable):
		return &httpError{
			status: http.StatusForbidden, code: codeDenied, message: ImmutableText,
			detail: map[string]any{"tag": immutable.Tag, "rule": immutable.Rule},
		}
	case errors.As(err, &quota):
		return quotaError(quota)
	case errors.Is(err, meta.ErrRepositoryUnknown), errors.Is(err, meta.ErrNotFound),
		errors.Is(err, blobstore.ErrNotFound):
		return unknown(t)
	}
	return translateState(err)
}

// unknown returns the 404 for what t names.
func unknown(t target) *httpError {
	f := &httpError{status: http.StatusNotFound}
	switch t.kind {
	case kindManifest:
		f.code = codeManifestUnknown
		f.message = "manifest unknown"
		f.detail = map[string]string{"name": string(t.repo), "reference": t.ref}
	case kindBlob:
		f.code = codeBlobUnknown
		f.message = "blob unknown to this repository"
		f.detail = map[string]string{"name": string(t.repo), "digest": t.digest.String()}
	case kindUpload, kindUploads:
		f.code = codeUploadUnknown
		f.message = "upload unknown to this repository; start it again"
	default:
		f.code = codeNameUnknown
		f.message = "repository name not known to registry"
		f.detail = map[string]string{"name": string(t.repo)}
	}
	return f
}

// bodyError returns the httpError for a request body that did not arrive completely.
func bodyError(t target, e *bodyReadError) *httpError {
	f := &httpError{
		status: http.StatusBadRequest, code: codeSizeInvalid, message: "the request body ended early; send it again",
		cause: e,
	}
	if errors.Is(e, os.ErrDeadlineExceeded) {
		f.status = http.StatusRequestTimeout
		f.message = "the request body stopped arriving; send it again"
	}
	if t.kind == kindUpload {
		f.message += "; the received part is kept: get the status of the upload, then continue from there"
	}
	return f
}

// fail answers with err, and logs it if it is a fault of this registry.
func (h *frontHandler) fail(w http.ResponseWriter, r *http.Request, t target, err error) {
	f := translate(t, err)
	h.logError(r, f)
	h.auditFailure(w, r, t, f, err)
	if f.status == statusClientGone {
		return
	}
	advise, is := r.Context().Value(roomKey{}).(func(context.Context) string)
	if is && f.code == codeFull && !ofStore(f) {
		f.message += ": " + advise(r.Context()) + "; then push again"
	}
	head := w.Header()
	var challenge *ChallengeError
	if errors.As(err, &challenge) && challenge.Challenge != "" {
		head["Www-Authenticate"] = []string{challenge.Challenge}
		f.message = cmp.Or(challenge.Advice, f.message)
	}
	if denial := upstreamDenial(err); denial != nil { // the client may be another cache
		head.Set(admission.Header, denial.Verdict)
	}
	if denied, is := errors.AsType[*admission.DeniedError](err); is {
		head.Set(admission.Header, string(denied.State))
		head.Set(headDigest, denied.Digest.String()) // a load needs it to replace the image of a tag
	}
	adviseRetry(head, f, err)
	if f.status == http.StatusRequestTimeout {
		head["Connection"] = []string{"close"}
	}
	body, err := json.Marshal(errorResponse{[]errorEntry{{f.code, f.message, f.detail}}})
	if err != nil { // a detail cannot be encoded as JSON
		body = []byte(`{"errors":[{"code":"UNKNOWN"}]}`)
	}
	head["Content-Type"] = valueJSON
	head["Content-Length"] = []string{strconv.Itoa(len(body))}
	w.WriteHeader(f.status)
	if r.Method != http.MethodHead {
		_, _ = w.Write(body) // if this fails, the client has gone
	}
}

// adviseRetry sets the header Retry-After if waiting may help against err, whose answer is f.
func adviseRetry(head http.Header, f *httpError, err error) {
	if limit, ok := errors.AsType[*LimitError](err); ok {
		head["Retry-After"] = []string{strconv.Itoa(limit.RetryAfter)}
	}
	if f.status == http.StatusServiceUnavailable {
		head["Retry-After"] = []string{retryAfter}
	}
	if errors.Is(f, meta.ErrUnavailable) || f.brief {
		head.Set(remote.HeaderRetry, strconv.FormatBool(f.brief))
	}
	if rejected, is := errors.AsType[*admission.RejectedError](err); is && rejected.Scanning() {
		head.Set(admission.ScanHeader, "true")
	}
	if errors.Is(err, ErrCopies) {
		head.Set(headCopied, copiedValue(err))
	}
	if wait := patienceOf(err); wait > 0 {
		head["Retry-After"] = []string{strconv.Itoa(wait)}
	}
}

// roomKey is the key of the value that [WithRoom] adds to a context.
type roomKey struct{}

// WithRoom sets the function that completes the message of a 507. It returns how to free space on the disk.
func WithRoom(ctx context.Context, advise func(context.Context) string) context.Context {
	return context.WithValue(ctx, roomKey{}, advise)
}

// An errorResponse is the body of an answer with an error.
type errorResponse struct {
	Errors []errorEntry `json:"errors"`
}

// An errorEntry is an error in an errorResponse.
type errorEntry struct {
	Code    string `json:"code"`
	Message string `json:"message"`
	Detail  any    `json:"detail,omitempty"`
}

// logPause is the least time between two warnings that the cluster cannot commit changes.
const logPause = time.Minute

// A logLimiter limits how often a problem is logged that concerns all requests.
type logLimiter struct{ last atomic.Pointer[time.Time] } // when it was last logged; nil if it never was

// loggedRecently reports whether the problem was logged within logPause. If not, the caller must log it now.
func (l *logLimiter) loggedRecently() bool {
	last, now := l.last.Load(), time.Now()
	return last != nil && now.Sub(*last) < logPause || !l.last.CompareAndSwap(last, &now)
}

// logError logs a request that was refused. Only faults of this registry are above debug level.
func (h *frontHandler) logError(r *http.Request, f *httpError) {
	level := slog.LevelDebug
	_, copying := errors.AsType[*CopyingError](f)
	switch {
	case copying || admission.Denied(f): // the cluster is healthy, and the client repeats the request
	case f.status == http.StatusInternalServerError:
		level = slog.LevelError
	case f.status > http.StatusInternalServerError && (!errors.Is(f, meta.ErrUnavailable) || !h.disagree.loggedRecently()):
		level = slog.LevelWarn
	}
	if ctx := r.Context(); h.log.Enabled(ctx, level) {
		h.log.Log(ctx, level, "request rejected",
			"method", r.Method, "path", r.URL.Path, "status", f.status, "code", f.code, "err", f)
	}
}

// asDistribution turns an error into one that App understands. App compares some errors by value and others by type, so
// the result must not be wrapped.
func asDistribution(t target, err error) error {
	if err == nil {
		return nil
	}
	f := translate(t, err)
	switch f.code {
	case codeBlobUnknown:
		return distribution.ErrBlobUnknown
	case codeUploadUnknown:
		return distribution.ErrBlobUploadUnknown
	case codeNameUnknown:
		return distribution.ErrRepositoryUnknown{Name: string(t.repo)}
	case codeManifestUnknown:
		if t.tag != "" {
			return distribution.ErrTagUnknown{Tag: string(t.tag)}
		}
		return distribution.ErrManifestUnknownRevision{Name: string(t.repo), Revision: t.digest}
	case codeManifestBlobUnknown:
		var missing *meta.MissingError
		errors.As(err, &missing)
		all := make(distribution.ErrManifestVerification, len(missing.Digests))
		for i, d := range missing.Digests {
			all[i] = distribution.ErrManifestBlobUnknown{Digest: d}
		}
		return all
	}
	return errcode.Error{Code: distributionCode(f), Message: f.message, Detail: f.detail}
}

// distributionCode returns the error code of distribution whose status is nearest.
func distributionCode(f *httpError) errcode.ErrorCode {
	switch {
	case f.code == codeDigestInvalid:
		return errcode.ErrorCodeDigestInvalid
	case f.code == codeManifestInvalid:
		return errcode.ErrorCodeManifestInvalid
	case f.code == codeUnsupported:
		return errcode.ErrorCodeUnsupported
	case f.code == codeDenied:
		return errcode.ErrorCodeDenied
	case f.code == codeTagInvalid:
		return errcode.ErrorCodeTagInvalid
	case f.status == http.StatusServiceUnavailable:
		return errcode.ErrorCodeUnavailable
	}
	return errcode.ErrorCodeUnknown
}
