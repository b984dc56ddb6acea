//go:build bench

package main

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httputil"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/test/await"
	"skerry.dev/skerry/test/peers"
	"skerry.dev/skerry/test/skerry"
)

// A distanceRig has the servers and the commands of one measurement. They trust one CA.
type distanceRig struct {
	b        *testing.B
	home     string
	cert     peers.Certificate
	requests atomic.Int64 // that have crossed a line
}

func newRig(b *testing.B) *distanceRig {
	b.Helper()
	home := b.TempDir()
	return &distanceRig{b: b, home: home, cert: peers.Certify(b, home)}
}

func (r *distanceRig) must(err error) {
	r.b.Helper()
	if err != nil {
		r.b.Fatal(err)
	}
}

func (r *distanceRig) read(file string) string {
	text, err := os.ReadFile(file)
	r.must(err)
	return string(text)
}

func (r *distanceRig) await(done func() bool) {
	await.Within(20*time.Minute).Every(100*time.Millisecond).Until(r.b, "the end of the job", done)
}

// line serves h with TLS behind a line.
func (r *distanceRig) line(h http.Handler, d Distance) *Line {
	line, err := newLine(r.cert.Serve(r.b, http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		r.requests.Add(1)
		h.ServeHTTP(w, req)
	})), d)
	r.must(err)
	r.b.Cleanup(line.close)
	return line
}

// measure reports the time of a job, its requests, and how much of the line it has used.
func (r *distanceRig) measure(line *Line, job func()) {
	began, came, requests := time.Now(), line.came.Load(), r.requests.Load()
	job()
	seconds := time.Since(began).Seconds()
	r.b.ReportMetric(0, "ns/op")
	r.b.ReportMetric(seconds, "s")
	r.b.ReportMetric(float64(r.requests.Load()-requests), "requests")
	r.b.ReportMetric(100*float64(line.came.Load()-came)/seconds/float64(line.Rate), "%-of-line")
}

// run runs a command, and returns its output.
func (r *distanceRig) run(command ...string) string {
	c := exec.CommandContext(r.b.Context(), command[0], command[1:]...)
	c.Env = []string{
		"PATH=" + os.Getenv("PATH"), "HOME=" + r.home, "SSL_CERT_FILE=" + r.cert.CA, "SKERRY_CONFIG=/dev/null",
		"XDG_CACHE_HOME=" + r.b.TempDir(), // each bundle starts without kept manifests
	}
	out, err := c.CombinedOutput()
	if err != nil {
		r.b.Fatalf("%.200s: %v\n%s", strings.Join(command, " "), err, out[max(len(out)-2000, 0):])
	}
	return string(out)
}

// command returns a command of Skerry for a node.
func (r *distanceRig) command(node *skerry.Server, args ...string) []string {
	return slices.Concat([]string{skerry.Binary(r.b)}, args, []string{"--data", node.Options.Data})
}

func (r *distanceRig) node() *skerry.Server {
	return skerry.Start(r.b, skerry.Options{Plain: true, Env: []string{"SSL_CERT_FILE=" + r.cert.CA}})
}

// nodeWith starts a node that has the images of an origin.
func (r *distanceRig) nodeWith(o *ocitest.Origin) *skerry.Server {
	node := r.node()
	r.run(r.command(node, "import", r.cert.Serve(r.b, o)+"/*", "*")...)
	return node
}

// proxy returns the handler of a proxy that terminates TLS for a node.
func (r *distanceRig) proxy(node *skerry.Server) http.Handler {
	return &httputil.ReverseProxy{Transport: node.Client().Transport, Rewrite: func(p *httputil.ProxyRequest) {
		p.Out.URL.Scheme, p.Out.URL.Host = "http", node.Addr
		p.SetXForwarded()
	}}
}

// logIn returns an address at which the other tools may push to a node.
func (r *distanceRig) logIn(node *skerry.Server) (host string) {
	host = r.cert.Serve(r.b, r.proxy(node))
	login := base64.StdEncoding.EncodeToString([]byte(node.User + ":" + node.Password))
	config := fmt.Appendf(nil, `{"auths":{%q:{"auth":%q}}}`, host, login)
	r.must(os.Mkdir(filepath.Join(r.home, ".docker"), 0o700))
	r.must(os.WriteFile(filepath.Join(r.home, ".docker", "config.json"), config, 0o600))
	return host
}

func tagsAt(node *skerry.Server, repo string) []string {
	var list struct{ Tags []string }
	_, _, body := node.Do(http.MethodGet, "/v2/"+repo+"/tags/list", nil, nil)
	_ = json.Unmarshal(body, &list) // a missing repository has no tags
	return list.Tags
}
