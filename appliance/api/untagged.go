package api

import (
	"context"
	"errors"
	"net/http"

	"github.com/opencontainers/go-digest"
)

// UntaggedImages lists the images that have no tag, and that the pruner keeps at any age.
type UntaggedImages struct {
	// Images has the digests by repository. It omits the children of tagged indexes.
	Images map[string][]digest.Digest `json:"images"`
	// Incomplete is the reason why images may be missing, or "".
	Incomplete string `json:"incomplete,omitempty"`
}

const untaggedPath = Prefix + "/images/untagged"

func (h *handler) untaggedRoute() route {
	return forViewers(h, "GET "+untaggedPath, "List kept untagged images",
		func(r *http.Request, v Viewer) (UntaggedImages, error) { return h.Operator.Untagged(r.Context(), v) })
}

// Untagged is [Operator.Untagged]. For a registry before release 1.6, the list is empty and incomplete.
func (c *Client) Untagged(ctx context.Context) (UntaggedImages, error) {
	list, err := fetch[UntaggedImages](ctx, c, http.MethodGet, untaggedPath, nil)
	if f, is := errors.AsType[*Failure](err); is && (f.Code == http.StatusNotFound || f.Code == http.StatusForbidden) {
		return UntaggedImages{Incomplete: "the registry does not list them: upgrade it to version 1.6.0"}, nil
	}
	return list, err
}
