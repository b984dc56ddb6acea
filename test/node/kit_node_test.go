package node_test

import (
	"bytes"
	"cmp"
	"context"
	cryptotls "crypto/tls"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/appliance/mirror/delta/child"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/await"
	"skerry.dev/skerry/test/faketime"
	"skerry.dev/skerry/test/rounds"
	"skerry.dev/skerry/test/skerry"
)

// atOnce is how many tests run at once if -parallel does not say otherwise. They wait for nodes more than they compute.
const atOnce = "4"

// steadyLeader is Config.Election for tests in which no leader fails. On a busy machine, and under the race detector,
// this whole process can stand still for seconds.
const steadyLeader = time.Minute

// quickVoters is Config.Election for tests that wait for a node to get its vote, which takes some heartbeats.
const quickVoters = 5 * time.Second

// smallDiskName is the directory on which smallDisk mounts its file system.
const smallDiskName = "small-disk"

// smallFiles gives a node in memory a small log and a small reserve, because the default sizes take 320 MiB. A
// small disk keeps its sizes wherever it is mounted, because its tests count on them.
func smallFiles(cfg appliance.Config) appliance.Config {
	if skerry.InMemory(cfg.Data) && !strings.Contains(cfg.Data, smallDiskName) {
		cfg.LogSegmentBytes, cfg.ReserveBytes = cmp.Or(cfg.LogSegmentBytes, 4*mib), mib
	}
	return cfg
}

// forTest completes the settings of a node. In fake time, the node gets the network in memory.
func forTest(cfg appliance.Config) appliance.Config {
	return smallFiles(faketime.Node(cfg))
}

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == child.Command {
		os.Exit(child.Work(os.Args[2:]))
	}
	// A node starts its workers from this program. Without the check, each scanner would run all tests again.
	if len(os.Args) > 1 && !strings.HasPrefix(os.Args[1], "-") {
		fmt.Fprintln(os.Stderr, "this test program has no worker for", os.Args[1])
		os.Exit(1)
	}
	if err := flag.Set("test.parallel", atOnce); err != nil {
		panic(err)
	}
	if err := rounds.LeaveOutLong(); err != nil {
		panic(err)
	}
	if err := os.Unsetenv("AWS_CA_BUNDLE"); err != nil { // each node with a bucket would parse that file
		panic(err)
	}
	// Each httptest.Server closes the idle connections of http.DefaultTransport when it ends. A request of another test
	// can fail then.
	shared := ownTransport()
	faketime.Share(shared)
	http.DefaultClient.Transport = shared
	faketime.Prepare(m)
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
	own := http.DefaultTransport.(*http.Transport).Clone()
	own.DialContext = faketime.Dial
	return own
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
	a, err := appliance.Open(t.Context(), forTest(cfg), log)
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
	n.over = &http.Client{Transport: faketime.Transport(ownTransport())}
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
	afterChange(t)
	return n
}

// newNode is start with the default settings.
func newNode(t *testing.T) *node {
	t.Helper()
	return start(t, appliance.Config{Data: filepath.Join(t.TempDir(), "data")})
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

const mib = 1 << 20

// eventually polls until a condition is true.
var eventually = await.Within(30 * time.Second).Until

// checkClean fails the test when the data violates an invariant.
func checkClean(t *testing.T, data string) {
	t.Helper()
	ctx := faketime.Context(context.WithoutCancel(t.Context()))
	err := appliance.Check(ctx, data, config.Storage{}, discardLogger(), func(p meta.Problem) {
		t.Errorf("check: %s %s: %s", p.Invariant, p.Where, p.What)
	})
	if err != nil {
		t.Error(err)
	}
}

// client speaks to the control API as the administrator.
func (n *node) client() *api.Client {
	return &api.Client{HTTP: n.over, Base: n.url, User: "admin", Password: n.password}
}

// socketClient speaks to the control API of a data directory.
func socketClient(data string) *api.Client {
	return &api.Client{HTTP: &http.Client{Transport: faketime.Transport(socketOf(data))}, Base: "http://skerry"}
}

// socketOf returns a transport to the local socket of a data directory.
func socketOf(data string) *http.Transport {
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return datadir.Dial(faketime.Context(ctx), data)
	}
	return &http.Transport{DialContext: dial, DisableKeepAlives: true}
}

// unverified returns a client that accepts any certificate, and keeps no connection.
func unverified() *http.Client {
	over := &http.Transport{TLSClientConfig: &cryptotls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true}
	return &http.Client{Transport: faketime.Transport(over)}
}

func (n *node) noError(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

// head asks which manifest a tag names, and whether that is certain.
func (n *node) head(path string) (status int, d digest.Digest, warning string) {
	n.t.Helper()
	req, err := http.NewRequestWithContext(n.t.Context(), http.MethodHead, n.url+path, nil)
	if err != nil {
		n.t.Fatal(err)
	}
	req.SetBasicAuth("admin", n.password)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		n.t.Fatal(err)
	}
	_ = resp.Body.Close() // it is empty
	return resp.StatusCode, digest.Digest(resp.Header.Get("Docker-Content-Digest")), resp.Header.Get("Warning")
}

// ask sends a request as oc does, and returns the answer with its body.
func (n *node) ask(method, where, body string, change func(*http.Request)) (*http.Response, string) {
	n.t.Helper()
	req, err := http.NewRequestWithContext(n.t.Context(), method, where, strings.NewReader(body))
	if err != nil {
		n.t.Fatal(err)
	}
	req.Header.Set("X-Csrf-Token", "1")
	if change != nil {
		change(req)
	}
	resp, err := ownTransport().RoundTrip(req) // does not follow redirects
	if err != nil {
		n.t.Fatal(err)
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		n.t.Fatal(err)
	}
	return resp, string(b)
}

// wantStatus fails unless err is that of an answer with a status; 200 is none.
func wantStatus(t *testing.T, status int, err error) {
	t.Helper()
	f := &api.Failure{Code: http.StatusOK}
	if err != nil && !errors.As(err, &f) || f.Code != status {
		t.Errorf("%v, want status %d", err, status)
	}
}

// collectNow runs skerry gc --now.
func (n *node) collectNow(dryRun bool) (r api.CollectReport) {
	n.t.Helper()
	answer := n.want(http.StatusOK, http.MethodPost, "/apis/skerry.dev/v1/collect", "application/json",
		fmt.Appendf(nil, `{"now":true,"dryRun":%t}`, dryRun))
	if err := json.Unmarshal([]byte(answer), &r); err != nil {
		n.t.Fatal(err)
	}
	return r
}

// pruned returns the manifests that a run of the pruner deletes which keeps nothing for its age.
func (n *node) pruned(q api.PruneRequest) (all []string) {
	n.t.Helper()
	q.KeepYoungerThan = new(time.Duration)
	r, err := n.client().Prune(n.t.Context(), q)
	if err != nil {
		n.t.Fatal(err)
	}
	for _, m := range r.Manifests {
		all = append(all, string(m.Repo)+"@"+m.Digest.String())
	}
	slices.Sort(all)
	return all
}

// retain applies the retention rules and returns the report.
func (n *node) retain(dryRun bool) api.RetentionReport {
	n.t.Helper()
	r, err := n.client().Retain(n.t.Context(), api.RetentionRequest{DryRun: dryRun})
	if err != nil {
		n.t.Fatal(err)
	}
	return r
}

// retentionTags returns the tags that go, or those that stay, as team/app:1.
func retentionTags(r api.RetentionReport, deleted bool) (all []string) {
	for _, t := range r.Images {
		if t.Delete == deleted {
			all = append(all, string(t.Repository)+":"+string(t.Tag))
		}
	}
	slices.Sort(all)
	return all
}

// editSummary is a report in a line: what was changed, and what was refused.
func editSummary(r api.ImagesReport) string {
	var all []string
	for _, i := range r.Images {
		all = append(all, fmt.Sprint(i.Repository, i.Tags))
	}
	for _, i := range r.Refused {
		all = append(all, "not "+i.Image)
	}
	slices.Sort(all)
	return fmt.Sprintf("%s; %d manifests", strings.Join(all, ", "), r.Manifests)
}

// closedWindow returns a setting whose maintenance window begins in half a day.
func closedWindow() []string {
	begin := time.Now().UTC().Add(12 * time.Hour)
	return []string{begin.Format("15:04-") + begin.Add(time.Hour).Format("15:04")}
}

// succeeds polls until a function returns nil.
var succeeds = await.Within(time.Minute).Every(20 * time.Millisecond).Success

// eventuallySlow is like eventually, for slow background work.
var eventuallySlow = await.Within(5 * time.Minute).Until

// waitFor returns as soon as f does not fail, and fails the test after 30 seconds.
func waitFor(t *testing.T, f func() error) {
	t.Helper()
	await.Within(30*time.Second).Success(t, "the expected state", f)
}
