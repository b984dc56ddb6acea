package peer

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"github.com/opencontainers/go-digest"
)

// SendBlobs sends small blobs to a node. It returns those that are durable there. The body has a line with the digest
// and the size of each blob, and its bytes after that line.
func (c *Client) SendBlobs(
	ctx context.Context, to Node, blobs map[digest.Digest][]byte,
) (stored []digest.Digest, err error) {
	ctx, cancel := withDefaultTimeout(ctx)
	defer cancel()
	var body bytes.Buffer
	for d, b := range blobs {
		fmt.Fprintf(&body, "%s %d\n", d, len(b))
		body.Write(b)
	}
	req, err := request(ctx, http.MethodPost, to, pathCopies, body.Bytes())
	if err != nil {
		return nil, err
	}
	markIdempotent(req)
	_, b, err := c.ask(req, to, wantMax*256)
	if err != nil {
		return nil, err
	}
	var answer fetchRequest
	if err := json.Unmarshal(b, &answer); err != nil {
		return nil, fmt.Errorf("%s: %w: stored blobs: %w", to.Server, ErrAnswer, err)
	}
	for _, s := range answer.Digests {
		if d := digest.Digest(s); blobs[d] != nil {
			stored = append(stored, d)
		}
	}
	return stored, nil
}

// acceptCopies passes small blobs to Config.Accept.
func (h *handler) acceptCopies(w http.ResponseWriter, r *http.Request) error {
	b, err := readBody(w, r, copiesMax)
	if err != nil {
		return err
	}
	blobs, err := parseBlobs(b)
	if err != nil {
		return err
	}
	stored, err := h.cfg.Accept(r.Context(), identityOf(r).server, blobs)
	if err != nil {
		return err
	}
	answer := fetchRequest{Digests: make([]string, len(stored))}
	for i, d := range stored {
		answer.Digests[i] = d.String()
	}
	return writeJSON(w, answer)
}

// parseBlobs parses the body of SendBlobs.
func parseBlobs(b []byte) (map[digest.Digest][]byte, error) {
	blobs := make(map[digest.Digest][]byte)
	for len(b) > 0 {
		head, rest, _ := bytes.Cut(b, []byte("\n"))
		name, length, _ := strings.Cut(string(head[:min(len(head), 300)]), " ")
		d, err := parseDigest(name)
		if err != nil {
			return nil, err
		}
		size, err := strconv.Atoi(length)
		if err != nil || size < 0 || size > len(rest) || len(blobs) == wantMax {
			return nil, fmt.Errorf("%w: blob %s of %.20q bytes", ErrRequest, d, length)
		}
		blobs[d], b = rest[:size:size], rest[size:]
	}
	return blobs, nil
}
