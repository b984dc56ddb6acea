package remote

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"

	"skerry.dev/skerry/appliance/lru"
	"skerry.dev/skerry/appliance/outbound"
)

// headerBytesMax is the size of the largest header of an answer.
const headerBytesMax = 256 << 10

// errHidden is returned for an address that no registry has.
var errHidden = errors.New("its name leads to an address of this machine alone, or of its cloud's metadata service")

// A Network connects to other registries, and to the hosts that they redirect to: token services and storage. It is
// safe for concurrent use.
//
// Users who may write an image stream choose the registry, and so the hosts that it redirects to. Therefore no
// connection goes to a link-local address, or to the metadata service of a cloud, which hands out credentials. A
// registry also cannot redirect to an address that is less public than its own, see [Network.refuse]. A proxy may have
// any address.
type Network struct {
	// Log receives the downloads that stall. It may be replaced before the first request.
	Log *slog.Logger

	scopes lru.Cache[string, addressScope] // of registries, by host without port
	dial   func(d *net.Dialer, ctx context.Context, network, address string) (net.Conn, error)
}

// NewNetwork returns a Network without connections.
func NewNetwork() *Network {
	dial := func(d *net.Dialer, ctx context.Context, network, address string) (net.Conn, error) {
		return outbound.Dial(ctx, d, network, address)
	}
	return &Network{slog.New(slog.DiscardHandler), lru.New[string, addressScope](hostsMax), dial}
}

// of returns the scope of the address by which a registry was last reached. If the address is unknown, for example
// behind a proxy, the registry counts as public.
func (n *Network) of(registry string) addressScope {
	host := hostname(server(registry))
	if ip, err := netip.ParseAddr(host); err == nil {
		return scopeOf(ip)
	}
	s, _ := n.scopes.Get(host)
	return s
}

// note records the address of a registry. A registry that was public once stays public. Otherwise its name could lead
// to a private address for a moment, in order to open other private addresses.
func (n *Network) note(registry string, at net.Addr) {
	tcp, is := at.(*net.TCPAddr)
	if !is {
		return
	}
	now := scopeOf(tcp.AddrPort().Addr())
	if before, known := n.scopes.Get(hostname(registry)); !known || now < before {
		n.scopes.Add(hostname(registry), now)
	}
}

// A route describes the hosts that a transport connects to.
type route struct {
	by       string        // the registry that redirects to the host; empty if the configuration names the host
	insecure bool          // whether the host may have an invalid certificate
	blobs    bool          // whether the requests are for blobs
	within   *addressScope // the least public scope that the host may have; nil if only by limits it
}

// refuse returns an error if no connection may go to ip, which is the address of host. A registry may redirect to
// addresses of its own scope. On bare metal, its token service often is on another port or another machine.
//
// A public registry may redirect to a private address in two cases. Its token service may have a private address inside
// the site if it proves a name of the registry's own domain. Its storage may have one, because clouds give private
// addresses to the names of their object stores.
func (n *Network) refuse(r route, host string, ip netip.Addr) error {
	if forbiddenAddress(ip) {
		return errHidden
	}
	if r.within != nil {
		return refuseBeyond(*r.within, ip)
	}
	if r.by == "" || scopeOf(ip) <= n.of(r.by) {
		return nil
	}
	if scopeOf(ip) == own {
		return errHidden
	}
	_, err := netip.ParseAddr(host)
	if named := err != nil; named && (r.blobs || !r.insecure && sameDomain(r.by, host)) {
		return nil
	}
	return Lasting{fmt.Errorf("%s has a public address, but redirects to a private one; if that is right, "+
		"let the name of the registry resolve to its private address here", r.by)}
}

// dialer returns the function with which a transport connects. It checks each address, except those of proxies.
func (n *Network) dialer(r route) func(ctx context.Context, network, address string) (net.Conn, error) {
	exempt := proxies()
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		d := &net.Dialer{Timeout: dialMax}
		if slices.Contains(exempt, address) {
			return n.dial(d, ctx, network, address)
		}
		d.Control = func(_, at string, _ syscall.RawConn) error {
			ip, err := netip.ParseAddrPort(at)
			if err != nil {
				return fmt.Errorf("address %.300q: %w", at, err)
			}
			return n.refuse(r, hostname(address), ip.Addr())
		}
		c, err := n.dial(d, ctx, network, address)
		if err == nil && r.by == "" {
			n.note(address, c.RemoteAddr())
		}
		return c, err
	}
}

// A Transport sends requests over a [Network]. It is safe for concurrent use.
type Transport struct {
	network  *Network
	route    route
	template *http.Transport // is only cloned
	pool     atomic.Pointer[pool]
}

// Over returns a Transport that uses the TLS configuration of t, and takes ownership of t. If by is not empty, by is
// the registry that redirects to the hosts which the Transport connects to.
func (n *Network) Over(t *http.Transport, by string) *Transport {
	r := route{by: by, insecure: t.TLSClientConfig != nil && t.TLSClientConfig.InsecureSkipVerify}
	return n.transport(t, r)
}

// transport returns a Transport for the hosts of a route.
func (n *Network) transport(template *http.Transport, r route) *Transport {
	template.DialContext = n.dialer(r)
	template.ResponseHeaderTimeout = answerMax
	template.MaxResponseHeaderBytes = headerBytesMax
	t := &Transport{network: n, route: r, template: template}
	t.pool.Store(t.newPool())
	return t
}

// newPool returns a pool without connections.
func (t *Transport) newPool() *pool {
	blobs := t.route
	blobs.blobs = true
	late := t.template.Clone()
	late.DialContext = t.network.dialer(blobs)
	late.ResponseHeaderTimeout = 0 // see [Transport.download]
	UseHTTP1(late)
	return &pool{soon: t.template.Clone(), late: late}
}

// UseHTTP1 gives each concurrent request of t its own connection. On a long or lossy line, one connection gets only a
// part of the bandwidth, and HTTP/2 would put all blobs on it. t must not have been used.
func UseHTTP1(t *http.Transport) {
	t.Protocols = new(http.Protocols)
	t.Protocols.SetHTTP1(true)
	t.TLSNextProto = nil
	if t.TLSClientConfig != nil {
		t.TLSClientConfig.NextProtos = nil // a clone inherits the offer of HTTP/2
	}
}

// RoundTrip implements [http.RoundTripper].
func (t *Transport) RoundTrip(r *http.Request) (answer *http.Response, err error) {
	if err := t.refuse(r.URL.Hostname()); err != nil {
		return nil, err
	}
	to := r
	if at := server(r.URL.Host); at != r.URL.Host {
		to = r.Clone(r.Context())
		to.URL.Host, to.Host = at, at
	}
	if forBlob(r) {
		answer, err = t.download(to)
	} else {
		answer, err = t.send(t.pool.Load(), to)
	}
	if err != nil {
		return nil, outbound.ExplainProxy(to.URL, err)
	}
	answer.Request = r
	return answer, nil
}

// refuse returns an error if host is an address that no connection may go to. This check also covers requests by a
// proxy.
func (t *Transport) refuse(host string) error {
	host = strings.TrimSuffix(host, ".")
	if ip, err := netip.ParseAddr(host); err == nil {
		return t.network.refuse(t.route, host, ip)
	}
	last := host[strings.LastIndexByte(host, '.')+1:]
	if _, err := strconv.ParseUint(last, 0, 64); err == nil { // an obscured address, because no name ends in a number
		return errHidden
	}
	return nil
}

// CloseIdleConnections closes the connections that no request uses.
func (t *Transport) CloseIdleConnections() { t.pool.Load().closeIdle() }

// forBlob reports whether a request asks for a blob, or was redirected from such a request.
func forBlob(r *http.Request) bool {
	r = firstRequest(r)
	return r.Method == http.MethodGet && strings.Contains(r.URL.Path, "/blobs/")
}

// forLogin reports whether a request is for the root of the API or for a token, and not for an object.
func forLogin(r *http.Request) bool {
	below, is := strings.CutPrefix(firstRequest(r).URL.Path, "/v2/")
	return !is || !strings.Contains(below, "/") && below != "_catalog"
}

// firstRequest returns the request that was redirected to r, or r itself.
func firstRequest(r *http.Request) *http.Request {
	for r.Response != nil && r.Response.Request != nil {
		r = r.Response.Request
	}
	return r
}

// hostname returns host[:port] without the port, and without the brackets of an IPv6 address.
func hostname(host string) string {
	return strings.TrimSuffix(strings.ToLower((&url.URL{Host: host}).Hostname()), ".")
}

// proxies returns the addresses of the proxies that the environment names, in the form in which they are dialed.
func proxies() (all []string) {
	for _, scheme := range []string{"http", "https"} {
		to := &http.Request{URL: &url.URL{Scheme: scheme, Host: "registry.invalid"}}
		proxy, err := http.ProxyFromEnvironment(to)
		if err != nil || proxy == nil {
			continue // each connection reports the error
		}
		port := proxy.Port()
		if port == "" {
			port = map[string]string{"http": "80", "https": "443", "socks5": "1080", "socks5h": "1080"}[proxy.Scheme]
		}
		all = append(all, strings.ToLower(net.JoinHostPort(proxy.Hostname(), port)))
	}
	return all
}
