package peer

import (
	"context"
	"net/http"
	"time"
)

// InUse has the images that a Kubernetes cluster uses, as the leader knows them.
type InUse struct {
	Watched bool     `json:"watched"`         // whether the node is connected to a Kubernetes cluster
	Names   []string `json:"names,omitempty"` // in a format of the caller
	Stale   string   `json:"stale,omitempty"` // why the list may be out of date
	// Users has an object for each name, if the question asks for them. Version 1.11.0 omits it.
	Users map[string]string `json:"users,omitempty"`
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
	// Needed leaves out the tags of image streams that only repeat the tags of the registry.
	Needed bool `json:"needed,omitempty"`
	// Users asks for [InUse].Users instead of the names.
	Users bool `json:"users,omitempty"`
}

// InUse asks a node, which should be the leader, which images are in use.
func (c *Client) InUse(ctx context.Context, to Node, q InUseQuestion) (u InUse, err error) {
	err = c.askJSON(ctx, to, pathInUse, q, &u, inUseMax)
	return u, err
}

// inUse answers with the images in use.
func (h *handler) inUse(w http.ResponseWriter, r *http.Request) error {
	var q InUseQuestion
	if err := readJSON(w, r, &q, smallMax); err != nil {
		return err
	}
	u, err := h.cfg.InUse(q)
	if err != nil {
		return err
	}
	return writeJSON(w, u)
}
