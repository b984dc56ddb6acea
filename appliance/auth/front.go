package auth

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"skerry.dev/skerry/appliance/lazy"
)

// A Front describes how clients reach this registry: the public URLs and the trusted proxies. The zero value has
// neither. A Front is immutable.
type Front struct {
	urls    []*url.URL
	proxies []netip.Prefix
}

// ParsePublicURLs reads the URLs that clients use, such as https://registry.example.
func ParsePublicURLs(urls []string) (all []*url.URL, err error) {
	for _, s := range urls {
		u, err := url.Parse(s)
		if err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Hostname() == "" || u.User != nil ||
			strings.Trim(u.Path, "/") != "" || u.RawQuery != "" || u.Fragment != "" || u.Host != quotable(u.Host) {
			return nil, fmt.Errorf("%q: expected https://HOST or https://HOST:PORT, with nothing after it", s)
		}
		all = append(all, &url.URL{Scheme: u.Scheme, Host: strings.ToLower(u.Host)})
	}
	return all, nil
}

// ParseProxies reads addresses, such as 10.0.0.1, and networks, such as 10.0.0.0/8.
func ParseProxies(proxies []string) (all []netip.Prefix, err error) {
	for _, s := range proxies {
		p, err := netip.ParsePrefix(s)
		if err != nil {
			var one netip.Addr
			if one, err = netip.ParseAddr(s); err == nil {
				p, err = one.Unmap().Prefix(one.Unmap().BitLen())
			}
		}
		if err != nil {
			return nil, fmt.Errorf("%q: expected an address (10.0.0.1) or a network (10.0.0.0/8)", s)
		}
		all = append(all, p.Masked())
	}
	return all, nil
}

// NewFront returns a Front for these URLs and proxies.
func NewFront(urls, proxies []string) (*Front, error) {
	u, err := ParsePublicURLs(urls)
	p, err2 := ParseProxies(proxies)
	return &Front{u, p}, errors.Join(err, err2)
}

// URL returns the first public URL, if there is one.
func (f *Front) URL() (url.URL, bool) {
	if f == nil || len(f.urls) == 0 {
		return url.URL{}, false
	}
	return *f.urls[0], true
}

// Has reports whether host, which is HOST or HOST:PORT, belongs to a public URL.
func (f *Front) Has(host string) bool { return f != nil && f.named(host) != nil }

// proxiedKey marks the context of requests that a trusted proxy passed on.
type proxiedKey struct{}

// Original returns r as the client sent it. If r comes from a trusted proxy, Original takes RemoteAddr and Host from
// the proxy's headers. Otherwise it ignores those headers. Calling Original again on the result changes nothing.
func (f *Front) Original(r *http.Request) *http.Request {
	if f == nil || len(f.proxies) == 0 || r.Context().Value(proxiedKey{}) != nil {
		return r
	}
	peer, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil || !f.trusts(peer.Addr()) {
		return r
	}
	r = r.WithContext(context.WithValue(r.Context(), proxiedKey{}, true))
	r.RemoteAddr = f.client(r.Header, peer).String()
	r.Host = cmp.Or(forwardedHost(r.Header), r.Host)
	return r
}

// Trusts reports whether remote, which is IP:PORT, is a trusted proxy.
func (f *Front) Trusts(remote string) bool {
	peer, err := netip.ParseAddrPort(remote)
	return err == nil && f != nil && f.trusts(peer.Addr())
}

func (f *Front) trusts(a netip.Addr) bool {
	a = a.Unmap().WithZone("")
	return slices.ContainsFunc(f.proxies, func(p netip.Prefix) bool { return p.Contains(a) })
}

// client returns the address of the last hop that is not a trusted proxy. It ignores earlier hops, because the client
// can forge them. X-Forwarded-For has precedence over Forwarded, because most proxies pass on Forwarded unchanged.
func (f *Front) client(h http.Header, peer netip.AddrPort) netip.AddrPort {
	hops := elements(h, "X-Forwarded-For")
	if len(hops) == 0 {
		hops = forwarded(h, "for")
	}
	for _, hop := range slices.Backward(hops) {
		a, err := parseHop(hop)
		if err != nil {
			return peer
		}
		peer = a
		if !f.trusts(a.Addr()) {
			break
		}
	}
	return peer
}

// parseHop reads 192.0.2.1, 192.0.2.1:80, 2001:db8::1 and [2001:db8::1]:80.
func parseHop(s string) (netip.AddrPort, error) {
	if a, err := netip.ParseAddrPort(s); err == nil {
		return a, nil
	}
	a, err := netip.ParseAddr(strings.TrimSuffix(strings.TrimPrefix(s, "["), "]"))
	return netip.AddrPortFrom(a, 0), err
}

// elements returns the elements of a header that is a list, first to last.
func elements(h http.Header, name string) (all []string) {
	for _, line := range h[http.CanonicalHeaderKey(name)] {
		for e := range strings.SplitSeq(line, ",") {
			if e = strings.TrimSpace(e); e != "" {
				all = append(all, e)
			}
		}
	}
	return all
}

// forwarded returns a parameter of each element of Forwarded (RFC 7239) that has it.
func forwarded(h http.Header, name string) (all []string) {
	for _, e := range elements(h, "Forwarded") {
		for pair := range strings.SplitSeq(e, ";") {
			k, v, _ := strings.Cut(strings.TrimSpace(pair), "=")
			if strings.EqualFold(k, name) {
				all = append(all, strings.Trim(v, `"`))
			}
		}
	}
	return all
}

func first(all []string) string {
	if len(all) == 0 {
		return ""
	}
	return all[0]
}

// forwardedHost returns the host that the client requested, as the first proxy reports it, or "".
func forwardedHost(h http.Header) string {
	return cmp.Or(first(elements(h, "X-Forwarded-Host")), first(forwarded(h, "host")))
}

// named returns the public URL of a host, or nil.
func (f *Front) named(host string) *url.URL {
	for _, u := range f.urls {
		port := map[string]string{"https": ":443", "http": ":80"}[u.Scheme]
		if strings.EqualFold(strings.TrimSuffix(host, port), strings.TrimSuffix(u.Host, port)) {
			return u
		}
	}
	return nil
}

// address returns the URL at which the client of r reaches this registry. The URL is safe in a quoted string. If known
// is false, the scheme is a guess.
func (f *Front) address(r *http.Request) (base url.URL, known bool) {
	host := r.Host
	// The header may be forged, so accept only another port from it. Another host name could send passwords elsewhere.
	if said := forwardedHost(r.Header); hostname(said) == hostname(host) {
		host = said
	}
	if f != nil && len(f.urls) > 0 {
		if u := f.named(host); u != nil {
			return *u, true
		}
		if len(f.proxies) == 0 || r.Context().Value(proxiedKey{}) != nil {
			return *f.urls[0], true
		}
	}
	scheme, known := schemeOf(r, host)
	return url.URL{Scheme: scheme, Host: quotable(host)}, known
}

// hostname returns a host without its port.
func hostname(host string) string {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	return strings.ToLower(strings.Trim(host, "[]"))
}

// quotable removes the characters that cannot be in a host. They could end a quoted string in a challenge, or a command
// on a page of the console.
func quotable(s string) string {
	return strings.Map(func(c rune) rune {
		if unicode.IsLetter(c) || unicode.IsDigit(c) || strings.ContainsRune(".-_:[]%", c) {
			return c
		}
		return -1
	}, s)
}

// WithScheme returns a copy of r with the scheme that the client used in X-Forwarded-Proto. A node to which r is
// forwarded needs the header, because it cannot see the client's connection.
func WithScheme(r *http.Request) *http.Request {
	scheme, _ := schemeOf(r, r.Host)
	r = r.Clone(r.Context())
	r.Header.Set("X-Forwarded-Proto", scheme)
	return r
}

// schemeOf returns the scheme that the client used. If any header reports https, the result is https, because a client
// that forges the header only misdirects itself. If r came through a proxy that reports no scheme, the guess is https,
// because a password must not cross a network in clear text.
func schemeOf(r *http.Request, host string) (scheme string, known bool) {
	_, port, _ := net.SplitHostPort(host)
	if r.TLS != nil || port == "443" {
		return "https", true
	}
	h := r.Header
	said := []string{first(forwarded(h, "proto"))}
	for _, name := range []string{
		"X-Forwarded-Proto", "X-Forwarded-Protocol", "X-Forwarded-Scheme", "X-Scheme", "X-Url-Scheme",
	} {
		said = append(said, first(elements(h, name)))
	}
	isHTTPS := func(s string) bool { return strings.EqualFold(s, "https") }
	isOn := func(name string) bool { return strings.EqualFold(first(elements(h, name)), "on") }
	switch {
	case slices.ContainsFunc(said, isHTTPS), isOn("X-Forwarded-Ssl"), isOn("Front-End-Https"):
		return "https", true
	case slices.ContainsFunc(said, func(s string) bool { return strings.EqualFold(s, "http") }):
		return "http", true
	case proxied(r):
		return "https", false
	}
	return schemeAt(r, hostname(host), cmp.Or(port, "80"))
}

// viaSkerry matches the element of Via by which a Skerry finds loops when it reads from another registry. Such a Skerry
// is a client, and no proxy.
var viaSkerry = lazy.Regexp(`^1\.1 skerry-(bundle|[0-9a-f]{17})$`)

// FromSkerry reports whether a request comes from a cache, a mirror, an import or a bundle command of a Skerry. Any
// client can claim that, so it must grant nothing.
func FromSkerry(r *http.Request) bool {
	return r.Header["Via"] != nil && slices.ContainsFunc(elements(r.Header, "Via"), viaSkerry().MatchString)
}

// proxied reports whether r shows signs of a proxy: a header that proxies add, or HTTP/1.0, which nginx uses.
func proxied(r *http.Request) bool {
	if slices.ContainsFunc(elements(r.Header, "Via"), func(hop string) bool { return !viaSkerry().MatchString(hop) }) {
		return true
	}
	for _, name := range []string{"X-Forwarded-For", "X-Forwarded-Host", "X-Real-Ip", "Forwarded"} {
		if _, ok := r.Header[name]; ok {
			return true
		}
	}
	return !r.ProtoAtLeast(1, 1)
}

// schemeAt guesses the scheme of a request without signs of a proxy, from the name and port that the client requested.
// If the port is not the listener's, the client came through a proxy that terminates TLS, a tunnel or a mapped port. A
// tunnel or a mapped port is likely only if the name is a loopback address. Then http is safe, because the password
// crosses no network.
func schemeAt(r *http.Request, name, port string) (scheme string, known bool) {
	at, ok := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	if !ok {
		return "http", true
	}
	ours := port == strconv.Itoa(at.Port)
	if ip, _ := netip.ParseAddr(name); name == "localhost" || ip.IsLoopback() {
		return "http", ours
	}
	if ours && !at.IP.IsLoopback() {
		return "http", true
	}
	return "https", false
}
