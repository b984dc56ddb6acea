package peer

import (
	"context"
	"fmt"
	"net/http"
)

// The largest question and the largest answer about sites, in bytes. A question has room for the revisions of a disk,
// and an answer for 100,000 sites.
const (
	sitesQuestionMax = 33 << 20
	sitesAnswerMax   = 64 << 20
)

// Sites asks a node, which should be the leader, a question about sites or rollouts. The question and the answer are
// JSON in a format of the caller. ctx must have a deadline.
func (c *Client) Sites(ctx context.Context, to Node, question []byte) (answer []byte, err error) {
	req, err := request(ctx, http.MethodPost, to, pathSites, question)
	if err != nil {
		return nil, err
	}
	_, answer, err = c.ask(req, to, sitesAnswerMax)
	return answer, err
}

// sites answers a question about sites or rollouts.
func (h *handler) sites(w http.ResponseWriter, r *http.Request) error {
	if h.cfg.Sites == nil {
		return fmt.Errorf("%w: %s", ErrUnknownCall, pathSites)
	}
	question, err := readBody(w, r, sitesQuestionMax)
	if err != nil {
		return err
	}
	answer, err := h.cfg.Sites(r.Context(), question)
	if err != nil {
		return err
	}
	return writeJSON(w, answer)
}
