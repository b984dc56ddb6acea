package outbound

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
)

// A ProxyError means that a request has failed at the proxy, and has not reached its server.
type ProxyError struct {
	scheme string // of the request
	err    error
	remedy string
}

// Error implements error. It names the proxy and its variable.
func (e *ProxyError) Error() string {
	name := "the proxy"
	for _, p := range Proxies() {
		if p.Address != "" && strings.EqualFold(p.Variable, e.scheme+"_PROXY") {
			name += " " + p.Address + " of " + p.Variable
		}
	}
	return fmt.Sprintf("%s failed: %v; %s", name, e.err, e.remedy)
}

// Unwrap returns the cause.
func (e *ProxyError) Unwrap() error { return e.err }

// ExplainProxy returns a [*ProxyError] if a request for target could not connect to its proxy, and otherwise err.
func ExplainProxy(target *url.URL, err error) error {
	op, ok := errors.AsType[*net.OpError](err)
	if !ok {
		return err
	}
	if op.Op != "proxyconnect" && op.Op != "socks connect" {
		return err
	}
	if strings.Contains(err.Error(), "does not look like a TLS handshake") {
		return &ProxyError{target.Scheme, err, "the proxy has no TLS, so begin its URL with http://"}
	}
	return &ProxyError{target.Scheme, err, "check the proxy and its URL"}
}

// checkTunnel returns a [*ProxyError] if a proxy rejects CONNECT. The error of net/http is only a word such as
// Forbidden, which seems to come from the server.
func checkTunnel(_ context.Context, _ *url.URL, request *http.Request, response *http.Response) error {
	status := response.StatusCode
	if status == http.StatusOK {
		return nil
	}
	remedy := "check that the proxy allows and reaches this host, or add the host to NO_PROXY"
	if status == http.StatusProxyAuthRequired {
		remedy = "check the user and the password in its URL; the proxy must accept Basic authentication"
	}
	return &ProxyError{"https", fmt.Errorf("%d %s for %s", status, http.StatusText(status), request.Host), remedy}
}
