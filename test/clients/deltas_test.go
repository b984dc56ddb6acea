//go:build clients

package clients

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/mirror/delta/deltatest"
	"skerry.dev/skerry/test/await"
	"skerry.dev/skerry/test/line"
	"skerry.dev/skerry/test/skerry"
)

// starved is how long a delta may take. Its process gets nearly no time on a busy machine.
const starved = 10 * time.Minute

// A ship is a cache of another Skerry, with a budget.
type ship struct {
	site
	centre *skerry.Server
}

func newShip(t *testing.T) ship {
	t.Helper()
	centre := skerry.Start(t, skerry.Options{Plain: true})
	l := line.New(t, nil, centre.Client().Transport, "http://"+centre.Addr)
	s := ship{newSite(t, l, "link: {monthlyBytes: 10G}"), centre}
	s.apply(line.Login(l.Addr, centre.User, centre.Password))
	return s
}

// get returns the answer of a registry to a request that may take long.
func get(t *testing.T, from *skerry.Server, path string) (http.Header, []byte) {
	t.Helper()
	for end := time.Now().Add(starved); time.Now().Before(end); {
		status, head, body, err := from.TryDo(http.MethodGet, path, http.Header{"Accept": {"*/*"}}, nil)
		if os.IsTimeout(err) || status == http.StatusAccepted {
			continue
		}
		if err != nil || status != http.StatusOK {
			t.Errorf("GET %s: status %d, %v: %.300s", path, status, err, body)
		}
		return head, body
	}
	t.Errorf("GET %s takes too long", path)
	return nil, nil
}

// pull pulls the last layer of an image through the ship. It returns its size, and the bytes on the line.
func (s ship) pull(repo string, version int) (size, crossed int64) {
	s.t.Helper()
	var m ocispec.Manifest
	before := s.line.Blobs()
	_, text := get(s.t, s.Server, fmt.Sprint("/v2/far/", repo, "/manifests/", version))
	if err := json.Unmarshal(text, &m); err != nil || len(m.Layers) == 0 {
		s.t.Fatalf("%s: %v", text, err)
	}
	last := m.Layers[len(m.Layers)-1]
	path := fmt.Sprint("/v2/far/", repo, "/blobs/", last.Digest)
	if _, layer := get(s.t, s.Server, path); digest.FromBytes(layer) != last.Digest {
		s.t.Fatalf("%s has wrong bytes", path)
	}
	recorded(s.t, s.Server, path)
	return last.Size, s.line.Blobs() - before
}

// recorded waits until a cache has recorded a blob. Only then does a client that may push find the blob.
func recorded(t *testing.T, cache *skerry.Server, path string) {
	t.Helper()
	for end := time.Now().Add(starved); time.Now().Before(end); <-time.After(20 * time.Millisecond) {
		if status, _, _, _ := cache.TryDo(http.MethodHead, path, nil, nil); status == http.StatusOK {
			return
		}
	}
	t.Errorf("%s is not recorded", path)
}

func (s ship) until(what string, is func() bool) {
	s.t.Helper()
	await.Within(starved).Every(5*time.Millisecond).Until(s.t, what, is)
}

func (s ship) push(version int, layer []byte) {
	s.t.Helper()
	if err := s.centre.Push("team/app", strconv.Itoa(version), layer); err != nil {
		s.t.Fatal(err)
	}
}

// builders returns, by their names, functions that make an image of src/file or of layer.tar, and push it.
func (s ship) builders() map[string]func(ref string) {
	s.t.Helper()
	s.dockerd("etc")
	buildx, err := exec.LookPath("docker-buildx")
	if err == nil {
		err = os.Symlink(buildx, filepath.Join(s.mkdir("docker/cli-plugins"), "docker-buildx"))
	}
	if err != nil {
		s.t.Fatal(err)
	}
	s.input(s.centre.Password, "docker", "login", "-u", s.centre.User, "--password-stdin", s.centre.Addr)
	creds := s.centre.User + ":" + s.centre.Password
	s.write("src/Dockerfile", "FROM scratch\nCOPY file /\n")
	return map[string]func(ref string){
		"buildah": func(ref string) {
			s.run("buildah", "bud", "-q", "--isolation", "chroot", "--tag", ref, "src")
			s.run("buildah", "push", "-q", "--tls-verify=false", "--creds", creds, ref)
		},
		"podman": func(ref string) {
			s.run("podman", "import", "-q", "layer.tar", ref)
			s.run("podman", "push", "-q", "--tls-verify=false", "--creds", creds, ref)
		},
		"docker": func(ref string) {
			s.run("docker", "import", "layer.tar", ref)
			s.run("docker", "push", ref)
		},
		"buildkit": func(ref string) {
			s.run("docker", "buildx", "build", "--provenance=false", "--push", "--tag", ref, "src")
		},
		"crane": func(ref string) { s.run("crane", "append", "-f", "layer.tar", "-t", ref) }, // as Kaniko
		"gzip": func(ref string) {
			s.run("gzip", "-kf", "layer.tar")
			s.run("crane", "append", "-f", "layer.tar.gz", "-t", ref)
		},
		"umoci": func(ref string) {
			dir := filepath.Join(s.t.TempDir(), "layout")
			s.run("umoci", "init", "--layout", dir)
			s.run("umoci", "new", "--image", dir+":latest")
			s.run("umoci", "raw", "add-layer", "--image", dir+":latest", "layer.tar")
			s.run("crane", "push", dir, ref)
		},
		"ko": s.ko(),
	}
}

// ko returns a builder whose last layer has a Go program with src/file in it.
func (s ship) ko() func(ref string) {
	s.t.Helper()
	cache, err := exec.Command("go", "env", "GOCACHE").Output() // that of the box would be empty
	if err != nil {
		s.t.Fatal(err)
	}
	flags := strings.ReplaceAll(os.Getenv("GOFLAGS"), "\n", " ") // ko cannot read a variable with several lines
	base := s.centre.Addr + "/team/base:1"
	s.run("crane", "append", "-f", s.write("empty.tar", string(make([]byte, 1024))), "-t", base)
	s.run("crane", "mutate", "--set-platform", "linux/"+runtime.GOARCH, base)
	s.write("src/go.mod", "module example.com/app\n\ngo 1.27\n")
	s.write("src/main.go", "package main\n\nimport _ \"embed\"\n\n//go:embed file\nvar file string\n\n"+
		"func main() { print(file) }\n")
	return func(ref string) {
		at := strings.LastIndex(ref, ":")
		s.run("env", "-C", "src", "GOCACHE="+strings.TrimSpace(string(cache)), "GOFLAGS="+flags,
			"KO_DEFAULTBASEIMAGE="+base, "KO_DOCKER_REPO="+ref[:at],
			"ko", "build", "--bare", "--sbom", "none", "--platform", "linux/"+runtime.GOARCH, "--tags", ref[at+1:], ".")
	}
}

func TestUpdatesOfRealBuildersComeAsDeltas(t *testing.T) {
	t.Parallel()
	s := newShip(t)
	builders := s.builders()
	for version := 1; version <= 2; version++ {
		content := deltatest.Content(version, 3*mib)
		s.write("src/file", string(content))
		var layer bytes.Buffer
		w := tar.NewWriter(&layer)
		_ = w.WriteHeader(&tar.Header{Name: "other", Mode: 0o644, Size: int64(len(content))})
		_, _ = w.Write(content)
		_ = w.Close()
		s.write("layer.tar", layer.String())
		for name, build := range builders {
			build(fmt.Sprint(s.centre.Addr, "/team/", name, ":", version))
			size, crossed := s.pull("team/"+name, version)
			if t.Logf("%s: %d of %d bytes", name, crossed, size); version == 2 && crossed > size/4 {
				t.Errorf("%s: %d bytes crossed the line for a layer of %d", name, crossed, size)
			}
		}
	}
	out := s.Must("mirror", "status", "--data", s.Options.Data)
	if !regexp.MustCompile(`THIS MONTH +SAVED .*\nfar .* MiB +[\d.]+ MiB `).MatchString(out) {
		t.Errorf("skerry mirror status:\n%s", out)
	}
	out = s.centre.Must("status", "--data", s.centre.Options.Data)
	if !regexp.MustCompile(`Deltas +8 made since the start, sent 8 times; .*B on this disk`).MatchString(out) {
		t.Errorf("skerry status:\n%s", out)
	}
}

func TestADeltaGoesOnAfterCutsAndKills(t *testing.T) {
	t.Parallel()
	s := newShip(t)
	const news = 800_000
	layer := func(version int) []byte {
		return deltatest.Gzip(1, append(deltatest.Random(0, 2*mib), deltatest.Random(byte(version), news)...))
	}
	for version := 1; version <= 3; version++ {
		s.push(version, layer(version))
	}
	s.pull("team/app", 1)
	s.line.Is(line.CutAt(100_000))
	if _, crossed := s.pull("team/app", 2); crossed > news*105/100 {
		t.Errorf("with cuts, %d bytes crossed the line", crossed)
	}

	// The line stalls in the middle of the delta, and the ship is killed when it has these bytes.
	var stalled atomic.Bool
	s.line.Is(line.Through(func(r *http.Request, at int, p []byte) ([]byte, error) {
		if line.Blob(r) && at > news/2 {
			stalled.Store(true)
			<-r.Context().Done()
			return nil, io.ErrUnexpectedEOF
		}
		return p, nil
	}))
	get(t, s.Server, "/v2/far/team/app/manifests/3")
	var client sync.WaitGroup
	client.Go(func() {
		_, _, _, _ = s.TryDo(http.MethodGet, "/v2/far/team/app/blobs/"+digest.FromBytes(layer(3)).String(), nil, nil)
	})
	s.until("half of the delta is on the disk", func() bool {
		files, _ := filepath.Glob(filepath.Join(s.Options.Data, "storage", "uploads", "*"))
		for _, name := range files {
			if b, _ := os.ReadFile(name); stalled.Load() && bytes.HasPrefix(b, []byte("skd")) && len(b) > news/2 {
				return true
			}
		}
		return false
	})
	s.Kill()
	client.Wait()
	s.line.Is(nil)
	s.Restart()
	if _, crossed := s.pull("team/app", 3); crossed > news*55/100 {
		t.Errorf("after a kill, %d bytes crossed the line", crossed)
	}
}

func TestOneDeltaIsMadeForAHundredReceivers(t *testing.T) {
	t.Parallel()
	s := newShip(t)
	old, layer := deltatest.Layer(1), deltatest.Layer(2)
	s.push(1, old)
	s.push(2, layer)
	path := fmt.Sprint("/v2/team/app/blobs/", digest.FromBytes(layer), "?deltas=1&old=", digest.FromBytes(old))
	var all sync.WaitGroup
	for range 100 {
		all.Go(func() {
			if head, body := get(t, s.centre, path); head.Get("Etag") != `"`+digest.FromBytes(body).String()+`"` ||
				head.Get("Skerry-Delta-Old") == "" {
				t.Errorf("got %d bytes with %v", len(body), head)
			}
		})
	}
	all.Wait()
	out := s.centre.Must("status", "--data", s.centre.Options.Data)
	if !strings.Contains(out, " 1 made since the start, sent 100 times") {
		t.Errorf("skerry status:\n%s", out)
	}
}

func TestTheRegistryOutlivesTheProcessOfADelta(t *testing.T) {
	t.Parallel()
	s := newShip(t)
	for version := 1; version <= 2; version++ {
		s.push(version, deltatest.Gzip(1, deltatest.Content(version, 24*mib))) // takes seconds
	}
	s.pull("team/app", 1)
	var killer sync.WaitGroup
	killer.Go(func() {
		for ; t.Context().Err() == nil; <-time.After(time.Millisecond) {
			lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", s.centre.PID()))
			for _, list := range lists {
				text, _ := os.ReadFile(list)
				pid, _ := strconv.Atoi(strings.TrimSpace(string(text)))
				kernel, err := syscall.Getpriority(syscall.PRIO_PROCESS, pid)
				if pid > 0 && err == nil && 20-kernel == 19 {
					_ = syscall.Kill(pid, syscall.SIGKILL) // as the kernel does for lack of memory
					return
				}
			}
		}
	})
	t.Cleanup(killer.Wait)
	if size, crossed := s.pull("team/app", 2); crossed < size {
		t.Errorf("no process with the lowest priority was killed: %d of %d bytes crossed the line", crossed, size)
	}
}
