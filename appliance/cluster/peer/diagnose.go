package peer

import (
	"context"
	"net/http"
	"strconv"
)

// diagnosisMax is the largest answer, in bytes.
const diagnosisMax = 64 << 20

// Diagnose asks a node for an archive about its state, in the format of Config.Diagnose.
func (c *Client) Diagnose(ctx context.Context, to Node) ([]byte, error) {
	ctx, cancel := withDefaultTimeout(ctx)
	defer cancel()
	req, err := request(ctx, http.MethodPost, to, pathDiagnose, nil)
	if err != nil {
		return nil, err
	}
	markIdempotent(req)
	_, b, err := c.ask(req, to, diagnosisMax)
	return b, err
}

// diagnose answers with the archive of this node.
func (h *handler) diagnose(w http.ResponseWriter, r *http.Request) error {
	b, err := h.cfg.Diagnose(r.Context())
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", "application/gzip")
	w.Header().Set("Content-Length", strconv.Itoa(len(b)))
	_, _ = w.Write(b) // if this fails, the other node reports it
	return nil
}
