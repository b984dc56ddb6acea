package peer

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"time"
)

// InUse has the images that a Kubernetes cluster uses, as the leader knows them.
type InUse struct {
	Watched bool     `json:"watched"`         // whether the node is connected to a Kubernetes cluster
	Names   []string `json:"names,omitempty"` // in a format of the caller
	Stale   string   `json:"stale,omitempty"` // why the list may be out of date
}

// inUseMax is the largest answer, in bytes. At a hundred bytes per name, it has room for half a million images.
const inUseMax = 64 << 20

// An InUseStatus is a summary of [InUse].
type InUseStatus struct {
	Images  int    `json:"images,omitempty"`
	Unknown string `json:"unknown,omitempty"` // why the images are unknown
	Stale   string `json:"stale,omitempty"`   // why the list may be out of date
}

// An InUseQuestion says which uses of images count.
type InUseQuestion struct {
	// Young is the age until which a finished pod counts. It is sent in nanoseconds.
	Young time.Duration `json:"young"`
	// Needed leaves out the tags of image streams that only repeat the tags of the registry. A leader of an older
	// version ignores it, so more images stay.
	Needed bool `json:"needed,omitempty"`
}

// InUse asks a node, which should be the leader, which images are in use.
func (c *Client) InUse(ctx context.Context, to Node, q InUseQuestion) (u InUse, err error) {
	ctx, cancel := withDefaultTimeout(ctx)
	defer cancel()
	b, err := json.Marshal(q)
	if err != nil {
		return u, fmt.Errorf("%w: encode request: %w", ErrNotSent, err)
	}
	req, err := request(ctx, http.MethodPost, to, pathInUse, b)
	if err != nil {
		return u, err
	}
	markIdempotent(req)
	_, b, err = c.ask(req, to, inUseMax)
	if err != nil {
		return u, err
	}
	if err := json.Unmarshal(b, &u); err != nil {
		return u, fmt.Errorf("%s: %w: images in use: %w", to.Server, ErrAnswer, err)
	}
	return u, nil
}

// inUse answers with the images in use.
func (h *handler) inUse(w http.ResponseWriter, r *http.Request) error {
	b, err := readBody(w, r, smallMax)
	if err != nil {
		return err
	}
	var q InUseQuestion
	if err := json.Unmarshal(b, &q); err != nil {
		return fmt.Errorf("%w: %w", ErrRequest, err)
	}
	u, err := h.cfg.InUse(q)
	if err != nil {
		return err
	}
	return writeJSON(w, u)
}
