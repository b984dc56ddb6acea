package remote

import (
	"errors"
	"net/http"
	"strings"

	"skerry.dev/skerry/appliance/api/problem"
)

// ErrStale is returned together with a result that the registry has marked as stale. Such a list may be incomplete.
var ErrStale = errors.New("the response is stale (Warning: 110); try again when that registry reaches its upstream " +
	"and has a quorum")

// staleWarning returns the warning 110 of a response (RFC 7234 §5.5.1), or "".
func staleWarning(h http.Header) string {
	for _, line := range h.Values("Warning") {
		for warning := range strings.SplitSeq(line, ",") {
			if strings.HasPrefix(strings.TrimSpace(warning), "110 ") {
				return warning
			}
		}
	}
	return ""
}

// staleError returns an [Error] with [ErrStale] if a response is stale, and otherwise nil.
func staleError(r Repository, h http.Header) error {
	if staleWarning(h) == "" {
		return nil
	}
	return &Error{From: r.Name, Err: ErrStale}
}

// StaleAbsence reports whether a response is a 404 that the registry could not confirm. The warning that a cache has
// not asked its upstream does not count.
func StaleAbsence(status int, h http.Header) bool {
	warning := staleWarning(h)
	return status == http.StatusNotFound && warning != "" && !problem.CauseUpstreamUnasked.In(warning)
}
