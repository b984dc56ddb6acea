package registry

import (
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/plain/human"
)

// headCopied is in the response to a manifest whose blobs lack copies. Its value is "DONE/TOTAL" in bytes while the
// copies advance, and otherwise "stalled".
const headCopied = "Skerry-Copied"

// containerdWait is how long containerd waits for copies. Since version 2.3, containerd gives up on a request after
// 30 s without a response, but repeats a request after a 503.
const containerdWait = 20 * time.Second

// A CopyingError means that the copies of a manifest's blobs are incomplete, but advance. It wraps [ErrCopies].
type CopyingError struct {
	Done, Total int64 // bytes of the blobs that lack copies
}

// Error implements error.
func (e *CopyingError) Error() string {
	return fmt.Sprintf("%s of %s are copied", human.Size(e.Done), human.Size(e.Total))
}

// Unwrap returns [ErrCopies].
func (*CopyingError) Unwrap() error { return ErrCopies }

// copyWaitLimit returns after how long a client needs a response to its manifest, although the copies advance. For most
// clients it returns 0, which means no limit, because they would not repeat the manifest (ADR 177).
func copyWaitLimit(head http.Header) time.Duration {
	if limit, has := preferredWait(head); has {
		return max(limit, time.Second)
	}
	if agent := head.Get("User-Agent"); strings.Contains(agent, "containerd") || strings.HasPrefix(agent, "buildkit/") {
		return containerdWait
	}
	return 0
}

// preferredWait returns how long a client wants to wait for a response, if it says so.
func preferredWait(head http.Header) (limit time.Duration, has bool) {
	for preference := range strings.SplitSeq(head.Get("Prefer"), ",") { // RFC 7240
		if value, is := strings.CutPrefix(strings.TrimSpace(preference), "wait="); is {
			if seconds, err := strconv.ParseUint(value, 10, 16); err == nil {
				return time.Duration(seconds) * time.Second, true
			}
		}
	}
	return 0, false
}

// tooFewCopies returns the httpError for [ErrCopies].
func tooFewCopies(err error) *httpError {
	f := &httpError{
		status: http.StatusServiceUnavailable, code: codeUnavailable, cause: err,
		message: "other nodes do not have enough copies of the manifest's blobs yet",
	}
	if copying, is := errors.AsType[*CopyingError](err); is {
		f.message += ": " + copying.Error()
		f.detail = map[string]int64{"copiedBytes": copying.Done, "totalBytes": copying.Total}
	}
	f.message += "; push the manifest again"
	return f
}

// copiedValue returns the value of headCopied for [ErrCopies].
func copiedValue(err error) string {
	if copying, is := errors.AsType[*CopyingError](err); is {
		return fmt.Sprintf("%d/%d", copying.Done, copying.Total)
	}
	return "stalled"
}
