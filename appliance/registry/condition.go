package registry

import (
	"errors"
	"net/http"
	"strings"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/meta"
)

// matchesETag reports whether the values of a header name the manifest d. It takes lists and weak ETags (RFC 9110
// §13.1.2), which compressing proxies make. Some clients leave out the quotes.
func matchesETag(values []string, d digest.Digest) bool {
	for _, list := range values {
		for v := range strings.SplitSeq(list, ",") {
			v = strings.TrimPrefix(strings.TrimSpace(v), "W/")
			if d != "" && (v == "*" || strings.Trim(v, `"`) == d.String()) {
				return true
			}
		}
	}
	return false
}

// checkPreconditions checks If-Match and If-None-Match of a request that changes tags. It returns the digest that the
// tags must still have when the change is applied, which is empty for new tags. It returns nil if there is no
// condition.
func (h *frontHandler) checkPreconditions(
	w http.ResponseWriter, r *http.Request, repo meta.RepoName, tags ...meta.Tag,
) (*digest.Digest, error) {
	match, noneMatch := r.Header["If-Match"], r.Header["If-None-Match"]
	if len(tags) == 0 || match == nil && noneMatch == nil {
		return nil, nil
	}
	if err := h.catchUp(r.Context()); err != nil {
		return nil, err
	}
	now, err := h.meta.ResolveTag(repo, tags[0])
	if err != nil && !meta.Absent(err) {
		return nil, err
	}
	w.Header().Set(remote.HeaderCondition, "checked")
	if match != nil && !matchesETag(match, now.Digest) || matchesETag(noneMatch, now.Digest) {
		return nil, tagChanged(meta.ErrConflict)
	}
	return &now.Digest, nil
}

// tagChanged turns the conflict of a conditional change into its httpError. It returns other errors as they are.
func tagChanged(err error) error {
	if !errors.Is(err, meta.ErrConflict) {
		return err
	}
	return &httpError{
		status: http.StatusPreconditionFailed, code: codeDenied,
		message: "another client has changed the tag since it was read; check the tag, and try again",
	}
}
