package node_test

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/mirror/delta/child"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/await"
	"skerry.dev/skerry/test/skerry"
)

const manifestType = "application/vnd.oci.image.manifest.v1+json"

// atOnce is how many tests run at once if -parallel does not say otherwise. They wait for nodes more than they compute.
const atOnce = "4"

// steadyLeader is Config.Election for tests in which no leader fails. On a busy machine, and under the race detector,
// this whole process can stand still for seconds.
const steadyLeader = time.Minute

// quickVoters is Config.Election for tests that wait for a node to get its vote, which takes some heartbeats.
const quickVoters = 5 * time.Second

// smallFiles gives a node in memory a small log and a small reserve, because the default sizes take 320 MiB.
func smallFiles(cfg appliance.Config) appliance.Config {
	if skerry.InMemory(cfg.Data) {
		cfg.LogSegmentBytes, cfg.ReserveBytes = cmp.Or(cfg.LogSegmentBytes, 4*mib), mib
	}
	return cfg
}

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == child.Command {
		os.Exit(child.Work(os.Args[2:]))
	}
	if err := flag.Set("test.parallel", atOnce); err != nil {
		panic(err)
	}
	if err := os.Unsetenv("AWS_CA_BUNDLE"); err != nil { // each node with a bucket would parse that file
		panic(err)
	}
	// Each httptest.Server closes the idle connections of http.DefaultTransport when it ends. A request of another test
	// can fail then.
	http.DefaultClient.Transport = ownTransport()
	os.Exit(m.Run())
}

// atEnd is t.Cleanup for a function that refers to much memory. Package testing keeps the cleanups of parallel tests
// until the last test has ended. That would keep all nodes, and a large heap makes the race detector pause for long.
func atEnd(t *testing.T, f func()) {
	t.Helper()
	t.Cleanup(func() {
		f()
		f = nil
	})
}

func ownTransport() *http.Transport {
	return http.DefaultTransport.(*http.Transport).Clone()
}

// A node is a running appliance, spoken to over plain HTTP on loopback.
type node struct {
	t        *testing.T
	a        *appliance.Appliance // the first; after a reopening another one runs
	url      string
	metrics  string // URL of the listener for scrapers, if any
	password string
	data     string
	stop     func()
	fails    bool // the run is to end with an error
	frozen   bool // its disk takes no last checkpoint
	reopened *atomic.Bool

	over *http.Client
}

// start runs an appliance until stop or the end of the test.
func start(t *testing.T, cfg appliance.Config) *node {
	t.Helper()
	if cfg.DiskHigh == 0 { // however full this machine's disk is
		cfg.DiskSoft, cfg.DiskHigh, cfg.DiskCritical = 100, 100, 100
	}
	cfg.Listen, cfg.TLS, cfg.Node = "127.0.0.1:0", cmp.Or(cfg.TLS, config.TLSOff), "test"
	cfg.SettleTime = cmp.Or(cfg.SettleTime, time.Millisecond)
	log := slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
	a, err := appliance.Open(t.Context(), smallFiles(cfg), log)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(t.Context()))
	done := make(chan error, 1)
	last := a
	n := &node{t: t, a: a, url: "http://" + a.Addr().String(), data: cfg.Data, reopened: new(atomic.Bool)}
	go func() { // ended by stop
		err := last.Run(ctx)
		for errors.Is(err, appliance.ErrReopen) {
			next, failed := last.Reopen(context.WithoutCancel(ctx)) // the end of a test may come at any moment
			if failed != nil {
				err = failed
				break
			}
			n.reopened.Store(true)
			last, err = next, next.Run(ctx)
		}
		done <- err
	}()
	n.over = &http.Client{Transport: ownTransport()}
	if addr := a.MetricsAddr(); addr != nil {
		n.metrics = "http://" + addr.String()
	}
	stopped := false
	n.stop = func() {
		if stopped {
			return
		}
		stopped = true
		cancel()
		n.over.CloseIdleConnections()
		if err := <-done; (err != nil) != n.fails {
			t.Errorf("run: %v", err)
		}
		if err := last.Close(); (err != nil) != (n.fails || n.frozen) {
			t.Errorf("close: %v", err)
		}
	}
	atEnd(t, n.stop)
	b, err := os.ReadFile(filepath.Join(cfg.Data, "admin-password"))
	if err != nil {
		t.Fatal(err)
	}
	n.password = strings.TrimSpace(string(b))
	return n
}

// do sends one request and returns status and body.
func (n *node) do(method, path, kind string, body []byte) (int, string) {
	n.t.Helper()
	req, err := http.NewRequestWithContext(n.t.Context(), method, n.url+path, bytes.NewReader(body))
	if err != nil {
		n.t.Fatal(err)
	}
	req.SetBasicAuth("admin", n.password)
	req.Header.Set("Content-Type", kind)
	resp, err := n.over.Do(req)
	if err != nil {
		n.t.Fatal(err)
	}
	defer resp.Body.Close()
	var b strings.Builder
	if method != http.MethodHead && resp.ContentLength > 0 {
		b.Grow(int(resp.ContentLength)) // each copy of a layer costs the race detector more than all the rest
	}
	if _, err := io.Copy(&b, resp.Body); err != nil {
		n.t.Fatal(err)
	}
	return resp.StatusCode, b.String()
}

// want fails the test unless the answer has a status.
func (n *node) want(status int, method, path, kind string, body []byte) string {
	n.t.Helper()
	got, answer := n.do(method, path, kind, body)
	if got != status {
		n.t.Fatalf("%s %s: status %d, want %d: %s", method, path, got, status, answer)
	}
	return answer
}

// status is what the control API says of the registry.
func (n *node) status() string {
	n.t.Helper()
	return n.want(http.StatusOK, http.MethodGet, "/apis/skerry.dev/v1/status", "", nil)
}

func blobPath(repo string, content []byte) string {
	return "/v2/" + repo + "/blobs/" + digest.FromBytes(content).String()
}

// putBlob returns the status of a push of one blob.
func (n *node) putBlob(repo string, content []byte) (int, string) {
	n.t.Helper()
	path := "/v2/" + repo + "/blobs/uploads/?digest=" + digest.FromBytes(content).String()
	return n.do(http.MethodPost, path, "application/octet-stream", content)
}

// push pushes an image of one blob.
func (n *node) push(repo, tag string, content []byte) {
	n.t.Helper()
	if status, answer := n.putBlob(repo, content); status != http.StatusCreated {
		n.t.Fatalf("push blob: status %d: %s", status, answer)
	}
	n.want(http.StatusCreated, http.MethodPut, "/v2/"+repo+"/manifests/"+tag, manifestType, manifestOf(content))
}

func manifestOf(content []byte) []byte {
	return fmt.Appendf(nil, `{"schemaVersion":2,"mediaType":%q,"config":{"mediaType":"application/vnd.oci.empty.v1+json",`+
		`"digest":%q,"size":%d},"layers":[]}`, manifestType, digest.FromBytes(content), len(content))
}

const mib = 1 << 20

// eventually polls until a condition is true.
var eventually = await.Within(30 * time.Second).Until

// checkClean fails the test when the data violates an invariant.
func checkClean(t *testing.T, data string) {
	t.Helper()
	err := appliance.Check(context.WithoutCancel(t.Context()), data, config.Storage{}, quiet(), func(p meta.Problem) {
		t.Errorf("check: %s %s: %s", p.Invariant, p.Where, p.What)
	})
	if err != nil {
		t.Error(err)
	}
}
