package peer

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"

	"skerry.dev/skerry/appliance/wait"
)

// askJSON sends a question that is harmless to repeat, and decodes a response of at most so many bytes into answer.
func (c *Client) askJSON(ctx context.Context, to Node, path string, question, answer any, most int64) error {
	b, err := json.Marshal(question)
	if err != nil {
		return fmt.Errorf("%w: encode request: %w", ErrNotSent, err)
	}
	ctx, stall := wait.WithStallLimit(ctx, callMax)
	defer stall.Stop()
	req, err := request(ctx, http.MethodPost, to, path, b)
	if err != nil {
		return err
	}
	markIdempotent(req)
	resp, err := c.send(c.control, req, to)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	if b, err = readResponse(stall.Reader(resp.Body), to, most); err != nil {
		return err
	}
	if err := json.Unmarshal(b, answer); err != nil {
		return fmt.Errorf("%s: %w: %s: %w", to.Server, ErrAnswer, path, err)
	}
	return nil
}

// readJSON decodes a request body of at most so many bytes into question.
func readJSON(w http.ResponseWriter, r *http.Request, question any, most int64) error {
	b, err := readBody(w, r, most)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(b, question); err != nil {
		return fmt.Errorf("%w: %w", ErrRequest, err)
	}
	return nil
}
