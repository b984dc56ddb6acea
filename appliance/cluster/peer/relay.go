package peer

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/wait"
)

// Relays receives the large uploads of other nodes while they grow. from is the server ID of the sender.
type Relays interface {
	// OpenRelay returns the size of the upload id. If there is no such upload, it creates one with a new ID.
	OpenRelay(from, id string, alg digest.Algorithm) (_ string, size int64, err error)
	// AcceptRelay appends body to an upload that has offset bytes.
	AcceptRelay(ctx context.Context, from, id string, offset int64, body io.ReadCloser) error
	// EndRelay makes an upload the start of a copy of d. If d is "", it deletes the upload.
	EndRelay(ctx context.Context, id string, d digest.Digest) error
}

// A relayedUpload is the body of the small requests and responses of a relay.
type relayedUpload struct {
	ID        string           `json:"id"`
	Algorithm digest.Algorithm `json:"algorithm,omitempty"`
	Size      int64            `json:"size,omitempty"`
	Digest    digest.Digest    `json:"digest,omitempty"`
}

// OpenRelay calls [Relays.OpenRelay] at a node.
func (c *Client) OpenRelay(
	ctx context.Context, to Node, id string, alg digest.Algorithm,
) (_ string, size int64, err error) {
	var u relayedUpload
	if err := c.askJSON(ctx, to, pathRelayOpen, relayedUpload{ID: id, Algorithm: alg}, &u, smallMax); err != nil {
		return "", 0, err
	}
	if u.ID == "" || u.Size < 0 {
		return "", 0, fmt.Errorf("%s: %w: upload %.100q of %d bytes", to.Server, ErrAnswer, u.ID, u.Size)
	}
	return u.ID, u.Size, nil
}

// Relay calls [Relays.AcceptRelay] at a node. It fails if the node stops reading.
func (c *Client) Relay(ctx context.Context, to Node, id string, offset int64, body io.Reader) error {
	ctx, stall := wait.WithStallLimit(ctx, stallMax)
	defer stall.Stop()
	query := url.Values{"id": {id}, "offset": {strconv.FormatInt(offset, 10)}}
	req, err := request(ctx, http.MethodPost, to, pathRelay+"?"+query.Encode(), nil)
	if err != nil {
		return err
	}
	req.Body, req.ContentLength = io.NopCloser(stall.Reader(body)), -1
	resp, err := c.send(c.bulk, req, to)
	if err != nil {
		return err
	}
	return resp.Body.Close()
}

// EndRelay calls [Relays.EndRelay] at a node.
func (c *Client) EndRelay(ctx context.Context, to Node, id string, d digest.Digest) error {
	return c.askJSON(ctx, to, pathRelayEnd, relayedUpload{ID: id, Digest: d}, &struct{}{}, smallMax)
}

// relay passes the three requests of a relay to Config.Relays.
func (h *handler) relay(w http.ResponseWriter, r *http.Request) error {
	if h.cfg.Relays == nil {
		return ErrUnknownCall
	}
	from := identityOf(r).server
	if r.URL.Path == pathRelay {
		query := r.URL.Query()
		offset, err := strconv.ParseInt(query.Get("offset"), 10, 64)
		if err != nil {
			return fmt.Errorf("%w: offset %.30q", ErrRequest, query.Get("offset"))
		}
		return h.cfg.Relays.AcceptRelay(r.Context(), from, query.Get("id"), offset, r.Body)
	}
	var u relayedUpload
	err := readJSON(w, r, &u, smallMax)
	if err == nil && u.Digest != "" {
		_, err = parseDigest(u.Digest.String())
	}
	if err != nil {
		return err
	}
	if r.URL.Path == pathRelayOpen {
		u.ID, u.Size, err = h.cfg.Relays.OpenRelay(from, u.ID, u.Algorithm)
	} else {
		err = h.cfg.Relays.EndRelay(r.Context(), u.ID, u.Digest)
	}
	if err != nil {
		return err
	}
	return writeJSON(w, u)
}
