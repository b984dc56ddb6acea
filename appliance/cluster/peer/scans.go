package peer

import (
	"context"
	"fmt"
	"net/http"
)

// The largest question and the largest answer about scans, in bytes. An answer has room for 500,000 images.
const (
	scansQuestionMax = 32 << 20
	scansAnswerMax   = 256 << 20
)

// Scans queries the scanning node. The question and the answer are JSON in a format of the caller.
func (c *Client) Scans(ctx context.Context, to Node, question []byte) (answer []byte, err error) {
	ctx, cancel := withDefaultTimeout(ctx)
	defer cancel()
	req, err := request(ctx, http.MethodPost, to, pathScans, question)
	if err != nil {
		return nil, err
	}
	markIdempotent(req)
	_, answer, err = c.ask(req, to, scansAnswerMax)
	return answer, err
}

// scans answers a question about vulnerabilities.
func (h *handler) scans(w http.ResponseWriter, r *http.Request) error {
	if h.cfg.Scans == nil {
		return fmt.Errorf("%w: %s", ErrUnknownCall, pathScans)
	}
	question, err := readBody(w, r, scansQuestionMax)
	if err != nil {
		return err
	}
	answer, err := h.cfg.Scans(r.Context(), question)
	if err != nil {
		return err
	}
	return writeJSON(w, answer)
}
