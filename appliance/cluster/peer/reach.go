package peer

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
)

// ErrUnreachable means that the cluster cannot connect to the address of a node that wants to join.
var ErrUnreachable = errors.New("the cluster cannot connect to the new node")

// trialMax is the number of addresses that a node may ask another one to try.
const trialMax = 4

// A Trial is the result of an attempt to connect to a node at several addresses.
type Trial struct {
	Address string `json:"address,omitempty"` // the first address at which the node answered; empty if there is none
	Cause   string `json:"cause,omitempty"`   // why the node did not answer at the first address; empty if it did
}

// TryMe asks a node to connect to this one. The node tries the addresses, and then the host that the request came from.
func (c *Client) TryMe(ctx context.Context, to Node, addresses []string) (t Trial, err error) {
	ctx, cancel := withDefaultTimeout(ctx)
	defer cancel()
	b, err := json.Marshal(addresses)
	if err != nil {
		return t, fmt.Errorf("%w: encode request: %w", ErrNotSent, err)
	}
	req, err := request(ctx, http.MethodPost, to, pathTry, b)
	if err != nil {
		return t, err
	}
	markIdempotent(req)
	if _, b, err = c.ask(req, to, smallMax); err != nil {
		return t, err
	}
	if err := json.Unmarshal(b, &t); err != nil {
		return t, fmt.Errorf("%s: %w: trial: %w", to.Server, ErrAnswer, err)
	}
	return t, nil
}

// dialBack connects to the node that asks for it.
func (h *handler) dialBack(w http.ResponseWriter, r *http.Request) error {
	if h.cfg.TryMember == nil {
		return fmt.Errorf("%w: this node tries no addresses", ErrUnknownCall)
	}
	b, err := readBody(w, r, smallMax)
	if err != nil {
		return err
	}
	var addresses []string
	if err := json.Unmarshal(b, &addresses); err != nil || len(addresses) == 0 || len(addresses) > trialMax {
		return fmt.Errorf("%w: expected a list of 1 to %d addresses", ErrRequest, trialMax)
	}
	return writeJSON(w, h.cfg.TryMember(r.Context(), identityOf(r).server, addresses, hostOf(r.RemoteAddr)))
}

// joinOrigin returns the host of a node that wants to join. It returns "" if the host is unknown.
func joinOrigin(r *http.Request) string {
	if identityOf(r).server != "" {
		return hostOf(r.Header.Get(headerRemote))
	}
	return hostOf(r.RemoteAddr)
}

// hostOf returns the host of an address, or "" if the address is invalid.
func hostOf(address string) string {
	host, _, _ := net.SplitHostPort(address)
	return host
}
