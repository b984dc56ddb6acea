package api

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/meta"
)

var (
	// ErrUnauthorized means that the credentials of the caller are missing or wrong: 401.
	ErrUnauthorized = errors.New("login failed")
	// ErrForbidden means that the caller lacks the role for the operation: 403.
	ErrForbidden = errors.New("permission denied")
	// ErrUnsure means that the permissions of the caller cannot be checked at the moment: 503.
	ErrUnsure = errors.New("permissions cannot be checked")
	// ErrInvalid means that the [Operator] refuses the arguments of the request: 400.
	ErrInvalid = errors.New("invalid request")

	// ErrConflict means that the present state of the registry does not allow the change: 409.
	ErrConflict = errors.New("conflict")

	errBadRequest      = errors.New("bad request")
	errNoSuchOperation = problem.CauseUnknownOperation.Mark(
		errors.New("the registry does not support this operation; use the skerry program of its version"))
	// errSplitName is not a 404, which commands would report as a missing token or user.
	errSplitName = fmt.Errorf("%w: the slash in the name must arrive as %%2F, but a proxy seems to decode it; "+
		"let the proxy pass the path unchanged, or run the command on a node", ErrInvalid)
)

// A LimitError means that the caller must wait: 429.
type LimitError struct {
	RetryAfter int    // seconds
	Reason     string // for the client; empty means too many failed logins
}

// Error implements error. The text has the time to wait.
func (e *LimitError) Error() string {
	return fmt.Sprintf("%s, try again in %d seconds", cmp.Or(e.Reason, "too many failed logins"), e.RetryAfter)
}

// fail writes the response for err. It also logs internal errors, because the client cannot fix them.
func (h *handler) fail(w http.ResponseWriter, r *http.Request, err error) {
	f := h.failure(err)
	if f.Code == http.StatusInternalServerError {
		h.Log.ErrorContext(r.Context(), "control request failed", "method", r.Method, "path", r.URL.Path, "err", err)
	}
	w.Header().Set("Content-Type", contentJSON)
	if f.Code == http.StatusUnauthorized {
		w.Header().Set("WWW-Authenticate", `Basic realm="Skerry"`)
	}
	if limit, ok := errors.AsType[*LimitError](err); ok {
		w.Header().Set("Retry-After", strconv.Itoa(limit.RetryAfter))
	}
	if errors.Is(err, ErrUnsure) {
		w.Header().Set("Retry-After", "2")
	}
	w.WriteHeader(f.Code)
	_ = json.NewEncoder(w).Encode(f) // this fails only if the client has disconnected
}

// failure returns the response for err. If the cluster has no majority, the message states this cause, because err has
// only a symptom such as a timeout. A disk error keeps its own message.
func (h *handler) failure(err error) *Failure {
	f := failure(err)
	if f.Code == http.StatusServiceUnavailable && h.Changeable != nil && !errors.Is(err, blobstore.ErrDisk) {
		if why := h.Changeable(); why != nil {
			f.Message, f.Cause, f.Remedies = why.Error(), "", nil
		}
	}
	return f
}

// failure maps an error to a status and a reason. No other function of the package chooses the status for an error.
func failure(err error) *Failure {
	code := http.StatusInternalServerError
	reason := "InternalError"
	message := err.Error()
	immutable := new(meta.ImmutableError)
	switch {
	case errors.Is(err, ErrUnauthorized):
		code = http.StatusUnauthorized
		reason = "Unauthorized"
	case errors.As(err, new(*LimitError)):
		code = http.StatusTooManyRequests
		reason = "TooManyRequests"
	case errors.Is(err, ErrForbidden), errors.As(err, new(*meta.QuotaError)):
		code, reason = http.StatusForbidden, "Forbidden"
	case errors.Is(err, meta.ErrNotFound), errors.Is(err, meta.ErrRepositoryUnknown), errors.Is(err, errNoSuchOperation):
		code, reason = http.StatusNotFound, "NotFound"
	case errors.Is(err, meta.ErrConflict), errors.Is(err, meta.ErrLevel), errors.Is(err, ErrConflict),
		errors.As(err, &immutable):
		code, reason = http.StatusConflict, "Conflict"
	case errors.Is(err, meta.ErrName), errors.Is(err, ErrInvalid), errors.Is(err, errBadRequest):
		code, reason = http.StatusBadRequest, "BadRequest"
	case errors.Is(err, meta.ErrFull):
		code = http.StatusInsufficientStorage
		reason = "InsufficientStorage"
		if !strings.Contains(message, "skerry disk") {
			message += "; if the disk is full, an administrator can run skerry disk to see what frees space"
		}
	case errors.Is(err, ErrUnsure):
		code = http.StatusServiceUnavailable
		reason = "ServiceUnavailable"
		message = auth.Sentence(err)
	case errors.Is(err, meta.ErrUnavailable), errors.Is(err, blobstore.ErrUnavailable),
		errors.Is(err, meta.ErrSuspended), errors.Is(err, meta.ErrDamaged), errors.Is(err, context.DeadlineExceeded):
		code = http.StatusServiceUnavailable
		reason = "ServiceUnavailable"
	}
	// Remove the kind of the error from the message, because the reason has it already.
	for _, kind := range []error{ErrInvalid, ErrConflict, meta.ErrConflict, meta.ErrNotFound} {
		if rest, is := strings.CutPrefix(message, kind.Error()+":"); is {
			message = strings.TrimSpace(rest)
		}
	}

	return &Failure{
		Kind: "Status", APIVersion: "v1", Status: "Failure",
		Message: message, Reason: reason, Code: code, Cause: problem.CauseOf(err), Remedies: problem.RemediesOf(err),
	}
}
