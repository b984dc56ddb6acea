//go:build crash

package corruption

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/test/await"
	"skerry.dev/skerry/test/skerry"
)

// timeout is the time after which a node counts as hung.
const timeout = time.Minute

// notesSuffix names the directory in which a node notes the mount of its data directory.
const notesSuffix = ".notes"

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// eventually polls until a function returns nil.
var eventually = await.Within(timeout).Every(10 * time.Millisecond).WithBackoff().Success

// A node is a server with a client that logs in by a token, because the hash of a password costs more than a trial.
type node struct {
	*skerry.Server

	client *http.Client
	token  string
}

// request returns the response of the public address, and whether it has the warning that it may be stale.
func (n *node) request(method, path string, body []byte) (_ response, stale bool, _ error) {
	req, err := http.NewRequest(method, "https://"+n.Options.Listen+path, bytes.NewReader(body))
	if err != nil {
		return response{}, false, err
	}
	req.SetBasicAuth("trial", n.token)
	if method == http.MethodPut {
		req.Header.Set("Content-Type", ocispec.MediaTypeImageManifest)
	}
	resp, err := n.client.Do(req)
	if err != nil {
		return response{}, false, err
	}
	defer resp.Body.Close()
	content, err := io.ReadAll(resp.Body)
	stale = strings.HasPrefix(resp.Header.Get("Warning"), "110")
	return response{resp.StatusCode, resp.Header.Get("Content-Type"), string(content)}, stale, err
}

// probe returns nil if a path responds with 200.
func (n *node) probe(path string) error {
	got, _, err := n.request(http.MethodGet, path, nil)
	if err == nil && got.status != http.StatusOK {
		err = fmt.Errorf("%s: %d %s", path, got.status, got.body)
	}
	return err
}

// collect deletes the garbage without a grace period.
func (n *node) collect() error {
	client := http.Client{Timeout: timeout, Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", filepath.Join(n.Options.Data, "skerry.sock"))
		},
	}}
	const url = "http://localhost/apis/skerry.dev/v1/collect"
	resp, err := client.Post(url, "application/json", strings.NewReader(`{"now": true}`))
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("collect: %s: %s", resp.Status, text)
	}
	return err
}

func (n *node) exited() bool {
	select {
	case <-n.Done():
		return true
	default:
		return false
	}
}

// A registry has the saved data directories of its nodes, from which trials start.
type registry struct {
	nodes   []*node
	model   model
	earlier []dirState // with half of the images
	killed  []dirState // after SIGKILL
	stopped []dirState // after SIGTERM
}

// newRegistry fills a registry whose log has lost its first entries, as every log does after some time.
func newRegistry(t *testing.T, size int, random *rand.Rand) *registry {
	r := &registry{model: model{}}
	for range size {
		r.addNode(t)
	}
	first := r.nodes[0]
	var servers []*skerry.Server
	for _, n := range r.nodes {
		servers = append(servers, n.Server)
	}
	skerry.Settle(servers...)
	a := &author{t: t, node: first, random: random, model: r.model}
	a.release("v1")
	for _, n := range r.nodes {
		n.Await("a shorter log", func() error {
			_, _, metrics := n.Do(http.MethodGet, "/metrics", nil, nil)
			if bytes.Contains(metrics, []byte("\nskerry_raft_first_index 1\n")) {
				return errors.New("the log has its first entry")
			}
			return nil
		})
		n.Options.Args = nil
	}
	r.earlier = r.save(t, (*skerry.Server).Stop)

	r.start(t)
	a.release("v2")
	for _, n := range r.nodes {
		eventually(t, "the images", func() error { return r.model.compare(n).err() })
	}
	// After a crash, a corrupt last append looks like a torn one. So the model has nothing of the last append.
	a.model = model{}
	a.blob("team/app", []byte("last"))
	r.killed = r.save(t, (*skerry.Server).Kill)

	r.start(t)
	eventually(t, "a leader", func() error { return first.probe("/readyz/writes") })
	r.stopped = r.save(t, (*skerry.Server).Stop)
	return r
}

// addNode starts a node at a loopback address of its own, so that no other test takes its port between two trials.
func (r *registry) addNode(t *testing.T) {
	name := fmt.Sprint("n", len(r.nodes)+1)
	data := filepath.Join(t.TempDir(), name)
	n := &node{Server: skerry.New(t, skerry.Options{
		Data:   data,
		Listen: fmt.Sprintf("127.%d.%d.%d:25000", 1+rand.IntN(250), rand.IntN(250), 1+rand.IntN(250)),
		Args:   []string{"--log-snapshot-entries", "20", "--log-trailing-entries", "5", "--log-snapshot-every", "100ms"},
		Env: []string{
			"XDG_STATE_HOME=" + data + notesSuffix,
			"GOGC=400", // a start needs less CPU
			"SKERRY_DATA=" + data, "SKERRY_NODE=" + name, "SKERRY_VOTE_AFTER=100ms", "SKERRY_LOG_SEGMENT_BYTES=1MiB",
		},
	})}
	if len(r.nodes) == 0 {
		n.Restart()
		out := n.Must("token", "create", "trial", "--role", "registry-admin", "--on", "team")
		n.token = strings.Fields(out[strings.LastIndex(out, "skr_"):])[0]
	} else {
		first := r.nodes[0]
		n.Password = first.Password
		n.token = first.token
		join := strings.TrimSpace(first.Must("cluster", "token", "create", "-q"))
		n.Options.Args = append(n.Options.Args, "--join", first.URL, "--token", join)
		n.Restart()
	}
	n.client = n.Client()
	n.client.Timeout = timeout
	r.nodes = append(r.nodes, n)
}

func (r *registry) start(t *testing.T) {
	for _, n := range r.nodes {
		must(t, n.Launch())
	}
	for _, n := range r.nodes {
		eventually(t, "the start", func() error { return n.probe("/readyz") })
	}
}

// save ends all nodes, and returns their data directories.
func (r *registry) save(t *testing.T, end func(*skerry.Server)) (all []dirState) {
	for _, n := range r.nodes {
		end(n.Server)
	}
	for _, n := range r.nodes {
		all = append(all, readDir(t, n.Options.Data))
	}
	return all
}

// A dirState has the files and directories of a data directory, by their relative paths.
type dirState map[string]fileState

type fileState struct {
	mode    fs.FileMode
	size    int64
	content []byte // without the zeros at the end
}

func (f fileState) readAt(offset, size int) []byte {
	b := make([]byte, size)
	copy(b, f.content[min(offset, len(f.content)):])
	return b
}

// readDir reads a data directory, without the socket and the content of the reserve.
func readDir(t *testing.T, dir string) (state dirState) {
	read := func(name string, entry fs.DirEntry, err error) error {
		if err != nil || name == "skerry.sock" {
			return err
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		var content []byte
		if !entry.IsDir() && name != "storage/reserve" {
			content, err = os.ReadFile(filepath.Join(dir, name))
		}
		state[name] = fileState{info.Mode(), max(info.Size(), int64(len(content))), bytes.TrimRight(content, "\x00")}
		return err
	}
	eventually(t, "the files", func() error { // a running node renames files
		state = dirState{}
		return fs.WalkDir(os.DirFS(dir), ".", read)
	})
	return state
}

// restore replaces a data directory.
func (s dirState) restore(t *testing.T, dir string) {
	must(t, os.RemoveAll(dir))
	must(t, os.RemoveAll(dir+notesSuffix))
	for _, name := range slices.Sorted(maps.Keys(s)) {
		file := s[name]
		path := filepath.Join(dir, name)
		if file.mode.IsDir() {
			must(t, os.Mkdir(path, file.mode.Perm()))
			continue
		}
		must(t, os.WriteFile(path, file.content, file.mode))
		must(t, os.Truncate(path, file.size))
	}
}
