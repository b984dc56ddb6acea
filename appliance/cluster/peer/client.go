package peer

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptrace"
	"strings"
	"sync/atomic"
	"time"

	"skerry.dev/skerry/appliance/trace"
)

// ClientConfig has what a [Client] needs.
type ClientConfig struct {
	// Dial connects to a node for a protocol. It comes from tls.Peers. If it returns an error, nothing was sent. Required.
	Dial func(ctx context.Context, protocol, address, server string) (net.Conn, error)

	// Errors are the errors that keep their identity between nodes. The other nodes must have the same list.
	Errors []Sentinel

	// Log gets, at debug level, messages about forwarded requests that broke off.
	Log *slog.Logger

	// CommandMax is the size of the largest answer to a command, in bytes. 0 means 16 MiB.
	CommandMax int64
}

// A Client sends requests to other nodes. It keeps a limited number of connections to each. Blobs have connections of
// their own, so that small requests never wait for a large blob. It is safe for concurrent use.
type Client struct {
	cfg           ClientConfig
	errors        sentinelTable
	metrics       *metrics
	control, bulk *http.Transport
}

// NewClient returns a Client without connections.
func NewClient(cfg ClientConfig) *Client {
	if cfg.CommandMax == 0 {
		cfg.CommandMax = commandMax
	}
	c := &Client{cfg: cfg, errors: newSentinelTable(cfg.Errors), metrics: newMetrics()}
	c.control, c.bulk = c.transport(controlConns), c.transport(bulkConns)
	return c
}

// Close closes idle connections. Those in use close when their requests end.
func (c *Client) Close() error {
	c.control.CloseIdleConnections()
	c.bulk.CloseIdleConnections()
	return nil
}

// transport returns a transport with at most conns connections to each node.
func (c *Client) transport(conns int) *http.Transport {
	return &http.Transport{
		DialContext:            c.dial,
		DisableCompression:     true, // layers are compressed already
		MaxConnsPerHost:        conns,
		MaxIdleConnsPerHost:    idleConns,
		IdleConnTimeout:        clientIdle,
		ExpectContinueTimeout:  time.Second,
		MaxResponseHeaderBytes: headerMax,
		WriteBufferSize:        64 << 10,
		ReadBufferSize:         64 << 10,
	}
}

// host encodes a node as the host of a URL, because the transport keeps connections by host. So a node gets new
// connections if its address changes, and so does another node at the old address.
func host(n Node) string {
	return hex.EncodeToString([]byte(n.Server)) + "." + hex.EncodeToString([]byte(n.Address))
}

// dial connects to the node that is encoded in address.
func (c *Client) dial(ctx context.Context, _, address string) (net.Conn, error) {
	name, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	server, at, _ := strings.Cut(name, ".")
	s, err := hex.DecodeString(server)
	if err != nil {
		return nil, err
	}
	a, err := hex.DecodeString(at)
	if err != nil {
		return nil, err
	}
	return c.cfg.Dial(ctx, protocolPeer, string(a), string(s))
}

// request returns a request to a node.
func request(ctx context.Context, method string, to Node, path string, body []byte) (*http.Request, error) {
	if to.Server == "" || to.Address == "" {
		return nil, fmt.Errorf("%w: node %q has no address or no server ID", ErrNotSent, to)
	}
	var r io.Reader = http.NoBody
	if body != nil {
		r = bytes.NewReader(body)
	}
	req, err := http.NewRequestWithContext(ctx, method, "http://"+host(to)+path, r)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNotSent, err)
	}
	req.Host = "skerry"
	return req, nil
}

// markIdempotent allows the transport to repeat a request if the connection breaks. The request must be harmless to
// repeat.
func markIdempotent(req *http.Request) { req.Header["Idempotency-Key"] = nil }

// raw sends a request. If it fails, the error tells whether the other node may have acted on it. The caller must close
// the body.
func (c *Client) raw(t *http.Transport, req *http.Request, to Node) (resp *http.Response, err error) {
	defer func(at time.Time) { c.metrics.observe(req, at, resp, err) }(time.Now())
	var begun atomic.Bool // atomic, because a connection of the transport may still write it
	resp, err = trace.RoundTrip(t, req.WithContext(httptrace.WithClientTrace(req.Context(), &httptrace.ClientTrace{
		// A node does not act on a request whose headers are incomplete.
		WroteHeaders: func() { begun.Store(true) },
	})), to.Server)
	if err == nil {
		return resp, nil
	}
	if cause := context.Cause(req.Context()); cause != nil && !errors.Is(err, cause) {
		err = fmt.Errorf("%w: %w", cause, err)
	}
	if !begun.Load() {
		return nil, fmt.Errorf("%s: %w: %w", to.Server, ErrNotSent, err)
	}
	return nil, fmt.Errorf("%s did not respond: %w", to.Server, err)
}

// send is like raw, but returns an error if the status is not 2xx.
func (c *Client) send(t *http.Transport, req *http.Request, to Node) (*http.Response, error) {
	resp, err := c.raw(t, req, to)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode/100 != 2 {
		defer func() { _ = resp.Body.Close() }()
		return nil, c.errors.readError(to.Server, resp)
	}
	return resp, nil
}

// ask sends a request whose answer has at most so many bytes, and returns the headers and the body.
func (c *Client) ask(req *http.Request, to Node, most int64) (http.Header, []byte, error) {
	resp, err := c.send(c.control, req, to)
	if err != nil {
		return nil, nil, err
	}
	defer func() { _ = resp.Body.Close() }()
	b, err := readResponse(resp.Body, to, most)
	return resp.Header, b, err
}

// readResponse reads a body of at most so many bytes.
func readResponse(body io.Reader, from Node, most int64) ([]byte, error) {
	b, err := io.ReadAll(io.LimitReader(body, most+1))
	if err != nil {
		return nil, fmt.Errorf("%s: read response: %w", from.Server, err)
	}
	if int64(len(b)) > most {
		return nil, fmt.Errorf("%s: %w: more than %d bytes", from.Server, ErrAnswer, most)
	}
	return b, nil
}

// withDefaultTimeout adds a timeout to a context without a deadline.
func withDefaultTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	if _, ok := ctx.Deadline(); ok {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, callMax)
}
