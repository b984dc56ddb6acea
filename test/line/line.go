// Package line puts a line between a registry and its upstream that tests can cut, garble and measure.
//
//	l := line.New(t, nil, http.DefaultTransport, upstream.URL) // l.Addr is what the upstream is called now
//	l.Is(line.CutAt(1 << 20))                                   // from now on no answer is longer
//	l.Is(nil)                                                   // mended
package line

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
)

// A Line passes requests on to an upstream.
type Line struct {
	Addr string // of the near end, host:port

	blobs atomic.Int64
	fault atomic.Pointer[Fault]
}

// A Fault answers a request itself, or has the upstream answer it, to w or to what makes that worse. It is
// called concurrently.
type Fault func(w http.ResponseWriter, r *http.Request, upstream http.Handler)

// New makes a line from near, or from a free port if that is nil, to the upstream that far reaches
// by an URL. It ends with the test.
func New(t testing.TB, near net.Listener, far http.RoundTripper, upstreamURL string) *Line {
	t.Helper()
	l := &Line{}
	to, err := url.Parse(upstreamURL)
	if err != nil {
		t.Fatal(err)
	}
	upstream := &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Scheme = to.Scheme
			r.Out.URL.Host = to.Host
			r.Out.Host = r.In.Host // by which the upstream calls itself
		},
		Transport: far, FlushInterval: -1,
	}
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet && strings.Contains(r.URL.Path, "/blobs/") {
			w = &countingWriter{w, &l.blobs}
		}
		if f := l.fault.Load(); f != nil {
			(*f)(w, r, upstream)
			return
		}
		upstream.ServeHTTP(w, r)
	}))
	if near != nil {
		_ = s.Listener.Close() // the one that it has made
		s.Listener = near
	}
	s.Start()
	t.Cleanup(s.Close)
	l.Addr = s.Listener.Addr().String()
	return l
}

// Cache is what "skerry apply" takes to make a registry a cache, called far, of the upstream at addr,
// which speaks plain HTTP. spec is more of the object's spec, such as "freshFor: 1s"; it may be empty.
func Cache(addr, spec string) string {
	return fmt.Sprintf(`apiVersion: skerry.dev/v1
kind: Upstream
metadata: {name: far}
spec: {registry: '%[1]s', %[2]s}
---
apiVersion: config.openshift.io/v1
kind: Image
metadata: {name: cluster}
spec: {registrySources: {insecureRegistries: ['%[1]s']}}
`, addr, spec)
}

// Blobs is how many bytes of blobs came over the line.
func (l *Line) Blobs() int64 { return l.blobs.Load() }

// Is has every request from now on go through f; nil mends the line.
func (l *Line) Is(f Fault) {
	if f == nil {
		l.fault.Store(nil)
		return
	}
	l.fault.Store(&f)
}

// countingWriter counts what is written.
type countingWriter struct {
	http.ResponseWriter
	n *atomic.Int64
}

func (c *countingWriter) Unwrap() http.ResponseWriter { return c.ResponseWriter }

func (c *countingWriter) Write(p []byte) (int, error) {
	n, err := c.ResponseWriter.Write(p)
	c.n.Add(int64(n))
	return n, err
}

// ErrCut ends an answer.
var ErrCut = errors.New("line: cut")

// Through has answers go through change, which is given some of them and where that begins. An error ends the
// connection after what is returned.
func Through(change func(r *http.Request, at int, p []byte) ([]byte, error)) Fault {
	return func(w http.ResponseWriter, r *http.Request, upstream http.Handler) {
		upstream.ServeHTTP(&modifyingWriter{w, r, 0, change}, r)
	}
}

type modifyingWriter struct {
	http.ResponseWriter
	r      *http.Request
	at     int
	change func(r *http.Request, at int, p []byte) ([]byte, error)
}

func (w *modifyingWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (w *modifyingWriter) Write(p []byte) (int, error) {
	left, cut := w.change(w.r, w.at, p)
	w.at += len(p)
	n, err := w.ResponseWriter.Write(left)
	return n, errors.Join(err, cut)
}

// CutAt ends the connection after n bytes of an answer.
func CutAt(n int) Fault {
	return Through(func(_ *http.Request, at int, p []byte) ([]byte, error) {
		if at+len(p) <= n {
			return p, nil
		}
		return p[:n-at], ErrCut
	})
}

// Flip changes the byte at an offset of each answer.
func Flip(offset int) Fault {
	return Through(func(_ *http.Request, at int, p []byte) ([]byte, error) {
		if offset < at || offset >= at+len(p) {
			return p, nil
		}
		p = bytes.Clone(p)
		p[offset-at] ^= 1
		return p, nil
	})
}

// Blob says whether a request is for one.
func Blob(r *http.Request) bool { return strings.Contains(r.URL.Path, "/blobs/") }
