package node_test

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/test/faketime"
)

// startCache starts a registry that is a pull-through cache of another one, under the name plant.
func startCache(t *testing.T, spec string) (far, near *node, l *upstreamProxy) {
	t.Helper()
	return startCacheWith(t, appliance.Config{Data: t.TempDir()}, spec)
}

// startCacheWith is startCache with another configuration.
func startCacheWith(t *testing.T, cfg appliance.Config, spec string) (far, near *node, l *upstreamProxy) {
	t.Helper()
	far, near = start(t, appliance.Config{Data: t.TempDir()}), start(t, cfg)
	l = newProxy(t, far)
	near.giveLogin(l.host, far.password)
	near.apply("apiVersion: config.openshift.io/v1\nkind: Image\nmetadata: {name: cluster}\n" +
		"spec: {registrySources: {insecureRegistries: ['" + l.host + "']}}\n")
	near.upstream(l, spec)
	return far, near, l
}

func (n *node) upstream(l *upstreamProxy, spec string) {
	n.t.Helper()
	n.apply("apiVersion: skerry.dev/v1\nkind: Upstream\nmetadata: {name: plant}\n" +
		fmt.Sprintf("spec: {registry: '%s', %s}\n", l.host, spec))
}

// giveLogin lets n into the registry at host.
func (n *node) giveLogin(host, password string) {
	n.t.Helper()
	login := base64.StdEncoding.EncodeToString([]byte("admin:" + password))
	text := fmt.Sprintf(`{"auths": {%q: {"auth": %q}}}`, host, login)
	n.apply("apiVersion: v1\nkind: Secret\n" +
		"metadata: {name: installation-pull-secrets, namespace: openshift-image-registry}\n" +
		"data: {.dockerconfigjson: " + base64.StdEncoding.EncodeToString([]byte(text)) + "}\n")
}

// zone applies the Zone named ship, with these settings of its link.
func (n *node) zone(link string) {
	n.t.Helper()
	n.apply("apiVersion: skerry.dev/v1\nkind: Zone\nmetadata: {name: ship}\nspec: {link: {" + link + "}}\n")
}

// An upstreamProxy is between a node and its upstream, which is a node, too. It counts requests, and a test can cut it
// or replace its answers.
type upstreamProxy struct {
	to   http.Handler
	host string

	cut    atomic.Bool
	answer atomic.Pointer[http.HandlerFunc] // in place of the registry's; nil: that one's
	mu     sync.Mutex
	asked  map[string]int // by path
}

func newProxy(t *testing.T, to *node) *upstreamProxy {
	t.Helper()
	at, err := url.Parse(to.url)
	if err != nil {
		t.Fatal(err)
	}
	l := &upstreamProxy{asked: map[string]int{}, to: &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(at)
		r.Out.Host = r.In.Host // by which it names the realm
		if r.In.TLS != nil {
			r.Out.Header.Set("X-Forwarded-Proto", "https")
		}
	}}}
	s := faketime.NewServer(http.HandlerFunc(l.pass))
	atEnd(t, s.Close)
	l.host = strings.TrimPrefix(s.URL, "http://")
	return l
}

func (l *upstreamProxy) pass(w http.ResponseWriter, r *http.Request) {
	if l.cut.Load() {
		panic(http.ErrAbortHandler)
	}
	l.mu.Lock()
	if r.Header.Get("Authorization") != "" && r.Method == http.MethodGet {
		l.asked[r.URL.Path]++
	}
	l.mu.Unlock()
	if answer := l.answer.Load(); answer != nil {
		(*answer)(w, r)
		return
	}
	l.to.ServeHTTP(w, r)
}

// gets is how often clients that had logged in got something whose path has part in it.
func (l *upstreamProxy) gets(part string) (n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for path, times := range l.asked {
		if strings.Contains(path, part) {
			n += times
		}
	}
	return n
}

// bundleOf returns a bundle of images. It reads them from near, whatever registry they name.
func bundleOf(t *testing.T, near *node, images ...string) *bundle.Bundle {
	t.Helper()
	client, err := remote.New(remote.Config{Name: "test", Transport: func(string, bool, bool) (http.RoundTripper, error) {
		return socketTransport{socketClient(near.data)}, nil
	}})
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	q := bundle.Request{Images: images, PartSize: 1 << 20}
	from := bundle.Registries{Client: client}
	if _, err := (bundle.Creator{From: from}).Create(t.Context(), dir, q); err != nil {
		t.Fatal(err)
	}
	b, err := bundle.Open(dir, nil)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// socketTransport sends what is meant for any registry to the one that has a socket.
type socketTransport struct{ *api.Client }

func (p socketTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	to := r.Clone(r.Context())
	to.URL.Scheme, to.URL.Host = "http", "skerry"
	answer, err := p.HTTP.Transport.RoundTrip(to)
	if err == nil {
		answer.Request = r
	}
	return answer, err
}
