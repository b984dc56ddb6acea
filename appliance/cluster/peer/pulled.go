package peer

import (
	"context"
	"net/http"
)

// pulledMax is the largest answer, in bytes.
const pulledMax = 4 << 20

// Pulled asks a node when its clients pulled which blobs. The answer is in the format of Config.Pulled.
func (c *Client) Pulled(ctx context.Context, to Node) ([]byte, error) {
	ctx, cancel := withDefaultTimeout(ctx)
	defer cancel()
	req, err := request(ctx, http.MethodPost, to, pathPulled, nil)
	if err != nil {
		return nil, err
	}
	markIdempotent(req)
	_, b, err := c.ask(req, to, pulledMax)
	return b, err
}

// pullTimes answers with the pull times of this node.
func (h *handler) pullTimes(w http.ResponseWriter, _ *http.Request) error {
	_, err := w.Write(h.cfg.Pulled())
	return err
}
