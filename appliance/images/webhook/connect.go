package webhook

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"sync/atomic"
	"time"

	"skerry.dev/skerry/appliance/lazy"
	"skerry.dev/skerry/kube/resource"
)

// errSilent is returned for a check that reaches its time limit.
var errSilent = errors.New("the connection timed out; check spec.url, DNS and the firewall")

// errUnclear is returned for an error status that a working endpoint can cause, too. It is no problem in the status,
// because no later check would end it.
var errUnclear = errors.New("the endpoint may be unreachable")

// proxyConnectError matches the values of X-Squid-Error and Proxy-Status (RFC 9209) for a failed connection.
var proxyConnectError = lazy.Regexp(`ERR_(CONNECT|DNS)_FAIL|error=(dns_|destination_ip_|connection_(refused|timeout))`)

// connect opens a new connection to an endpoint as a delivery does, with the same limits, proxy and CA.
func (s *Sender) connect(ctx context.Context, hook resource.Webhook, limit time.Duration) error {
	var c client
	if err := c.prepare(s, hook); err != nil {
		return err
	}
	defer c.close()

	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodOptions, hook.URL, nil)
	if err != nil {
		return errURL
	}
	r.URL = &url.URL{Scheme: r.URL.Scheme, Host: r.URL.Host, Path: "/"}

	proxy, _ := http.ProxyFromEnvironment(r) // the transport reports the error
	if proxy != nil && r.URL.Scheme == "http" {
		err = c.askProxy(r)
	} else {
		err = c.connectOnly(ctx, r)
	}
	if err != nil && ctx.Err() != nil {
		return errSilent
	}
	return err
}

// connectOnly closes the connection for r before r is sent, because some endpoints act on any request.
func (c *client) connectOnly(ctx context.Context, r *http.Request) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var connected atomic.Bool
	trace := &httptrace.ClientTrace{GotConn: func(got httptrace.GotConnInfo) {
		connected.Store(true)
		cancel()
		_ = got.Conn.Close() // no data can be lost
	}}
	err := c.post(r.WithContext(httptrace.WithClientTrace(ctx, trace)), nil)
	if connected.Load() {
		return nil
	}
	return err
}

// askProxy sends r, because without TLS a proxy connects to the endpoint only for a request. Its error omits the
// response's body, which is for another path than that of a delivery.
func (c *client) askProxy(r *http.Request) error {
	err := c.post(r, nil)
	status, responded := errors.AsType[*statusError](err)
	if !responded {
		return err
	}

	const advice = "check the proxy, or add the host to NO_PROXY"
	if status.unreached {
		return fmt.Errorf("the proxy responded with status %d; %s", status.code, advice)
	}
	if hasStatus(err, http.StatusForbidden, http.StatusInternalServerError, http.StatusBadGateway,
		http.StatusServiceUnavailable, http.StatusGatewayTimeout) {
		return fmt.Errorf("%w: it or the proxy responded to OPTIONS / with status %d; %s", errUnclear, status.code, advice)
	}
	return nil
}

// proxyFailed reports whether a response proves that a proxy has not connected to the endpoint.
func proxyFailed(r *http.Response) bool {
	return r.StatusCode == http.StatusProxyAuthRequired ||
		proxyConnectError().MatchString(r.Header.Get("X-Squid-Error")+" "+r.Header.Get("Proxy-Status"))
}
