package peer

import (
	"encoding/base64"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httputil"
	"sync/atomic"
	"time"
)

// Forward forwards a client's request to the node that it concerns, and returns the answer to the client. identity
// describes the client to that node, which trusts it. If the request cannot be forwarded, Forward calls failed, which
// must answer. Its error is [ErrNotSent] if nothing reached the node, and [ErrLoop] if the request was forwarded
// before. In both cases, the caller can still read the body.
func (c *Client) Forward(
	w http.ResponseWriter, r *http.Request, to Node, identity []byte,
	failed func(http.ResponseWriter, *http.Request, error),
) {
	if _, again := ForwardedClientOf(r.Context()); again {
		failed(w, r, fmt.Errorf("%s: %w", to.Server, ErrLoop))
		return
	}
	if to.Server == "" || to.Address == "" {
		failed(w, r, fmt.Errorf("%w: node %q has no address or no server ID", ErrNotSent, to))
		return
	}
	proxy := &httputil.ReverseProxy{
		Rewrite:      func(p *httputil.ProxyRequest) { address(p, to, identity) },
		Transport:    &forwardTransport{c, to},
		ErrorHandler: failed,
		// Clients wait for the headers, even if the body comes much later.
		FlushInterval: time.Second,
		ErrorLog:      slog.NewLogLogger(c.cfg.Log.Handler(), slog.LevelDebug),
	}

	lent := *r
	lent.Body = &lentBody{body: r.Body}
	proxy.ServeHTTP(w, &lent)
}

// A lentBody is a request's body for the proxy, which closes what it gets. Close leaves the client's body open, and
// only stops the reads that a transport could start later.
type lentBody struct {
	body   io.Reader
	closed atomic.Bool
}

// Read implements [io.Reader].
func (b *lentBody) Read(p []byte) (int, error) {
	if b.closed.Load() {
		return 0, http.ErrBodyReadAfterClose
	}
	return b.body.Read(p)
}

// Close implements [io.Closer].
func (b *lentBody) Close() error {
	b.closed.Store(true)
	return nil
}

// address sets the target of a forwarded request, and adds the headers that describe the client.
func address(p *httputil.ProxyRequest, to Node, identity []byte) {
	out, in := p.Out, p.In
	out.URL.Scheme, out.URL.Host = "http", host(to)
	out.URL.Path = pathPublic + in.URL.Path
	out.URL.RawPath = ""
	if in.URL.RawPath != "" {
		out.URL.RawPath = pathPublic + in.URL.RawPath
	}
	out.URL.RawQuery = in.URL.RawQuery // the proxy would drop parameters that it cannot parse
	for _, name := range []string{"Forwarded", "X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto"} {
		if v, ok := in.Header[name]; ok {
			out.Header[name] = v
		}
	}
	out.Header.Set(headerAsker, base64.StdEncoding.EncodeToString(identity))
	out.Header.Set(headerRemote, in.RemoteAddr)
	proto := "http"
	if in.TLS != nil {
		proto = "https"
	}
	out.Header.Set(headerProto, proto)
}

// forwardTransport is the transport of forwarded requests. It returns an error if the answer is meant for this node and
// not for the client.
type forwardTransport struct {
	client *Client
	to     Node
}

// RoundTrip implements http.RoundTripper.
func (f *forwardTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	resp, err := f.client.raw(f.client.bulk, req, f.to)
	if err != nil {
		return nil, err
	}
	if resp.Header.Get(headerError) != "" {
		defer func() { _ = resp.Body.Close() }()
		return nil, f.client.errors.readError(f.to.Server, resp)
	}
	return resp, nil
}
