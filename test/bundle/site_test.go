//go:build bundle

package bundle

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/test/skerry"
)

const mib = 1 << 20

// A site is one side of the gap.
type site struct {
	*skerry.Server
	t      *testing.T
	before int64 // what processes of the registry wrote that were killed
}

func newSite(t *testing.T) *site {
	t.Helper()
	return &site{Server: skerry.Start(t, skerry.Options{Plain: true}), t: t}
}

// newSmallSite has a disk of so many MiB, which resize changes. It wants to be root.
func newSmallSite(t *testing.T, mebibytes int) (s *site, resize func(mebibytes int)) {
	t.Helper()
	dir := t.TempDir()
	mount := func(options ...string) {
		t.Helper()
		if out, err := exec.CommandContext(t.Context(), "mount", append(options, dir)...).CombinedOutput(); err != nil {
			t.Fatalf("mount: %v\n%s", err, out)
		}
	}
	mount("-t", "tmpfs", "-o", fmt.Sprintf("size=%dm", mebibytes), "tmpfs")
	t.Cleanup(func() {
		if out, err := exec.Command("umount", "--lazy", dir).CombinedOutput(); err != nil {
			t.Errorf("unmount: %v\n%s", err, out)
		}
	})
	// Between the last two there is room for what is on its way: on a larger disk the defaults do that.
	marks := []string{"--disk-soft", "60", "--disk-high", "70", "--disk-critical", "95"}
	s = &site{t: t, Server: skerry.Start(t, skerry.Options{Plain: true, Data: filepath.Join(dir, "data"), Args: marks})}
	return s, func(mebibytes int) { mount("-o", fmt.Sprintf("remount,size=%dm", mebibytes)) }
}

// A layer is so many MiB of noise, the same for the same seed.
type layer struct {
	seed byte
	size int64
}

// push makes an image of layers and pushes it.
func (s *site) push(repository, tag string, layers ...layer) {
	s.t.Helper()
	m := ocispec.Manifest{SchemaVersion: 2, MediaType: ocispec.MediaTypeImageManifest}
	for _, l := range layers {
		noise := io.LimitReader(rand.NewChaCha8([32]byte{l.seed}), l.size*mib)
		m.Layers = append(m.Layers, s.blob(repository, ocispec.MediaTypeImageLayer, noise))
	}
	config := fmt.Sprintf(`{"architecture":"amd64","os":"linux","author":"%s:%s"}`, repository, tag)
	m.Config = s.blob(repository, ocispec.MediaTypeImageConfig, strings.NewReader(config))
	text, err := json.Marshal(m)
	if err != nil {
		s.t.Fatal(err)
	}
	s.want(http.StatusCreated, http.MethodPut, "/v2/"+repository+"/manifests/"+tag, m.MediaType, bytes.NewReader(text))
}

func (s *site) blob(repository, mediaType string, content io.Reader) ocispec.Descriptor {
	s.t.Helper()
	sum, size := sha256.New(), &counter{}
	at := s.want(http.StatusAccepted, http.MethodPost, "/v2/"+repository+"/blobs/uploads/", "", nil)
	at = s.want(http.StatusAccepted, http.MethodPatch, at, "", io.TeeReader(content, io.MultiWriter(sum, size)))
	d := digest.NewDigest(digest.SHA256, sum)
	s.want(http.StatusCreated, http.MethodPut, at+"?digest="+d.String(), "", nil)
	return ocispec.Descriptor{MediaType: mediaType, Digest: d, Size: size.n}
}

type counter struct{ n int64 }

func (c *counter) Write(p []byte) (int, error) {
	c.n += int64(len(p))
	return len(p), nil
}

// want returns the Location of an answer.
func (s *site) want(status int, method, path, mediaType string, body io.Reader) string {
	s.t.Helper()
	head := http.Header{}
	if mediaType != "" {
		head.Set("Content-Type", mediaType)
	}
	got, answer, text := s.Do(method, path, head, body)
	if got != status {
		s.t.Fatalf("%s %s: %d, want %d: %s", method, path, got, status, text)
	}
	return answer.Get("Location")
}

// has fails unless the registry has an image.
func (s *site) has(repository, tag string) {
	s.t.Helper()
	s.want(http.StatusOK, http.MethodHead, "/v2/"+repository+"/manifests/"+tag, "", nil)
}

// wrote is how many bytes the registry has written, to its disk and to who asked it, in all its lives.
func (s *site) wrote() int64 {
	s.t.Helper()
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/io", s.PID()))
	if err != nil {
		s.t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		if n, is := strings.CutPrefix(strings.TrimSpace(line), "wchar: "); is {
			n, err := strconv.ParseInt(n, 10, 64)
			if err != nil {
				s.t.Fatal(err)
			}
			return s.before + n
		}
	}
	s.t.Fatalf("%s", text)
	return 0
}

// die kills the registry, and notes what it had written.
func (s *site) die() {
	s.t.Helper()
	if err := syscall.Kill(s.PID(), syscall.SIGSTOP); err != nil {
		s.t.Fatal(err)
	}
	s.before = s.wrote()
	s.Kill()
}

// command is skerry with the registry of the site.
func (s *site) command(args ...string) (*exec.Cmd, *bytes.Buffer) {
	cmd, words := exec.CommandContext(s.t.Context(), s.Options.Binary, args...), &bytes.Buffer{}
	cmd.Env = append(os.Environ(), "SKERRY_DATA="+s.Options.Data, "SKERRY_PASSWORD="+s.Password)
	cmd.Stdout, cmd.Stderr = words, words
	return cmd, words
}

func (s *site) run(args ...string) string {
	s.t.Helper()
	cmd, words := s.command(args...)
	if err := cmd.Run(); err != nil {
		s.t.Fatalf("skerry %v: %v\n%s", args, err, words)
	}
	return words.String()
}

// refuse fails unless the command does, and says all that.
func (s *site) refuse(says []string, args ...string) {
	s.t.Helper()
	cmd, words := s.command(args...)
	if cmd.Run() == nil {
		s.t.Errorf("skerry %v: it did it:\n%s", args, words)
	}
	for _, part := range says {
		if !strings.Contains(words.String(), part) {
			s.t.Errorf("skerry %v does not say %q:\n%s", args, part, words)
		}
	}
}

// first passes on what is written, and tells when that begins.
type first struct {
	w    io.Writer
	once sync.Once
	came chan struct{}
}

func (f *first) Write(p []byte) (int, error) {
	f.once.Do(func() { close(f.came) })
	return f.w.Write(p)
}

// stubborn runs a command until it has done its work. The first times somebody is killed after a while: the command,
// or, if registryToo, every second time the registry.
func (s *site) stubborn(random *rand.Rand, kills int, registryToo bool, args ...string) {
	s.t.Helper()
	began, killed := time.Now(), 0
	for killed < kills && !s.interrupted(random, registryToo && killed%2 == 1, args...) {
		killed++
	}
	if killed == kills {
		s.run(args...)
	}
	s.t.Logf("skerry %s %s took %v, with %d kills", args[0], args[1], time.Since(began).Round(time.Second), killed)
	if killed < 2 {
		s.t.Errorf("it was interrupted %d times only", killed)
	}
}

// interrupted runs a command for a while, unless it is done before.
func (s *site) interrupted(random *rand.Rand, registry bool, args ...string) (done bool) {
	s.t.Helper()
	cmd, words := s.command(args...)
	working := &first{w: words, came: make(chan struct{})}
	cmd.Stdout, cmd.Stderr = working, working
	if err := cmd.Start(); err != nil {
		s.t.Fatal(err)
	}
	<-working.came // it tells of its first bytes at once
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	select {
	case err := <-ended:
		if err != nil {
			s.t.Fatalf("skerry %v: %v\n%s", args, err, words)
		}
		return true
	case <-time.After(time.Duration(random.Int64N(int64(1500 * time.Millisecond)))):
	}
	if !registry {
		_ = cmd.Process.Kill() // fails only when it has ended
		return <-ended == nil
	}
	s.die()
	err := <-ended
	if err != nil && !strings.Contains(words.String(), "goOnWith") {
		s.t.Errorf("without a registry it does not say how to go on: %v\n%s", err, words)
	}
	s.Restart()
	return err == nil
}
