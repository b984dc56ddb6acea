package peer

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync/atomic"
)

// A Dial connects to a node that is not in a cluster with this one.
type Dial func(context.Context) (net.Conn, error)

// Join asks a node of a cluster to make this node a member, with a token. dial comes from tls.DialJoin. It must have
// checked that the other node belongs to the cluster whose hash the token has. Errors keep their identity if they are
// in known or belong to this package, for example [ErrTokenExpired]. Join can be repeated: a member gets the same
// answer again.
func Join(ctx context.Context, dial Dial, t Token, m Member, known ...Sentinel) (a Admission, err error) {
	return join(ctx, singleRequest{dial: dial, known: known}, joinRequest{ID: t.ID, Secret: t.Secret, Member: m})
}

// JoinKnowing is like [Join], for a node that knows the cluster secret. It trusts any node that proves to know the
// secret, too. dial comes from tls.DialBound.
func JoinKnowing(ctx context.Context, dial Dial, s Secret, m Member, known ...Sentinel) (a Admission, err error) {
	return join(ctx, singleRequest{dial: dial, secret: s, known: known}, joinRequest{Member: m})
}

// join sends a request to join.
func join(ctx context.Context, c singleRequest, what joinRequest) (a Admission, err error) {
	if c.body, err = json.Marshal(what); err != nil {
		return a, fmt.Errorf("join: encode request: %w", err)
	}
	dial := c.dial
	c.path = pathJoin
	c.dial = func(ctx context.Context) (net.Conn, error) {
		conn, err := dial(ctx)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrNotSent, err)
		}
		return conn, nil
	}
	b, err := c.do(ctx)
	if err != nil {
		return a, fmt.Errorf("join: %w", err)
	}
	return readAdmission(asked, b)
}

// asked names the other node in errors, because its server ID is not known yet.
const asked = "the node that was asked"

// A singleRequest is one request to a node, on a connection of its own.
type singleRequest struct {
	dial   Dial
	path   string
	body   []byte
	secret Secret // if empty, the caller trusts the node that dial reaches
	known  []Sentinel
}

// do sends the request and returns the body of the answer.
func (r singleRequest) do(ctx context.Context) ([]byte, error) {
	ctx, cancel := withDefaultTimeout(ctx)
	defer cancel()
	conn, err := r.dial(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.Close() }() // either everything was read, or the call has failed
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://skerry"+r.path, bytes.NewReader(r.body))
	if err != nil {
		return nil, err
	}
	trusted := func(*http.Response) bool { return true }
	if r.secret != "" {
		if trusted, err = r.secret.addProof(conn, req); err != nil { //nolint:bodyclose // there is no response yet
			return nil, err
		}
	}
	transport := singleConnTransport(conn)
	defer transport.CloseIdleConnections()
	resp, err := transport.RoundTrip(req)
	if err != nil {
		return nil, fmt.Errorf("%s did not respond: %w", asked, err)
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.StatusCode != http.StatusOK {
		return nil, newSentinelTable(r.known).readError(asked, resp)
	}
	if !trusted(resp) {
		return nil, fmt.Errorf("%w: %s does not know it, so its response was ignored", ErrSecretWrong, asked)
	}
	b, err := io.ReadAll(io.LimitReader(resp.Body, admissionMax))
	if err != nil {
		return nil, fmt.Errorf("read response: %w", err)
	}
	return b, nil
}

// addProof adds a proof to a request that this node knows the secret. It returns a function that checks the proof in
// the answer.
func (s Secret) addProof(conn net.Conn, req *http.Request) (trusted func(*http.Response) bool, err error) {
	c, ok := conn.(channelBinder)
	if !ok {
		return nil, errors.New("the secret cannot be proved on a connection without a binding")
	}
	binding, err := c.Binding()
	if err != nil {
		return nil, err
	}
	for _, form := range s.forms() {
		req.Header.Add(headerProof, form.proof(proofAsks, binding))
	}
	return func(resp *http.Response) bool { return s.proven(proofAnswers, binding, resp.Header) != "" }, nil
}

// singleConnTransport returns a transport that sends one request over an existing connection.
func singleConnTransport(conn net.Conn) *http.Transport {
	var used atomic.Bool
	return &http.Transport{
		DialContext: func(context.Context, string, string) (net.Conn, error) {
			if used.Swap(true) {
				return nil, errors.New("the connection has ended")
			}
			return conn, nil
		},
		// Keep-alives stay enabled. Otherwise the server would close the connection right after its answer, even if it has
		// not read the whole request, and the answer could be lost.
		MaxConnsPerHost: 1, MaxResponseHeaderBytes: headerMax,
	}
}
