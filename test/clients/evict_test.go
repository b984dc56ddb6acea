//go:build clients

package clients

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/test/await"
	"skerry.dev/skerry/test/line"
	"skerry.dev/skerry/test/skerry"
)

// A smallSite is a registry on a small disk that caches another one.
type smallSite struct {
	*box      // of the clients
	far, near *skerry.Server
	disk      string
	grow      func(mebibytes int) // the disk
	images    []layout            // that far has as team/app, by number
	passed    time.Duration       // for near
}

// siteImages are how many images there are, of so many bytes. They do not fit on the disk together.
const (
	siteImages = 12
	layerBytes = 18 << 20
)

func newSmallSite(t *testing.T) *smallSite {
	t.Helper()
	s := &smallSite{box: newBox(t), far: skerry.Start(t, skerry.Options{Plain: true})}
	s.disk, s.grow = s.smallDisk(256)
	s.near = skerry.Start(t, skerry.Options{Plain: true, Data: filepath.Join(s.disk, "data"), Args: []string{
		"--disk-low", "60", "--disk-soft", "70", "--disk-high", "90", "--disk-critical", "95",
	}})
	for n := range siteImages {
		l, err := build(s.path("images", fmt.Sprint(n)), []source{
			{fmt.Sprint("site/", n), layerBytes, ocispec.MediaTypeImageLayer},
		})
		if err != nil {
			t.Fatal(err)
		}
		s.images = append(s.images, l)
		s.push(s.far, "team/app", n)
	}
	s.run(s.Options.Binary, "role", "grant", "--data", s.far.Options.Data, "system:image-puller",
		"--group", "system:unauthenticated", "--on", "team")
	s.run(s.Options.Binary, "apply", "--data", s.near.Options.Data,
		"-f", s.write("objects.yaml", line.Cache(s.far.Addr, "")))
	return s
}

func (s *smallSite) push(to *skerry.Server, repo string, n int) {
	s.t.Helper()
	s.run("skopeo", "copy", "--preserve-digests", "--dest-tls-verify=false", "--dest-creds", to.User+":"+to.Password,
		"oci:"+s.images[n].dir+":latest", fmt.Sprintf("docker://%s/%s:%d", to.Addr, repo, n))
}

// tryPull pulls an image from near with skopeo, and compares it.
func (s *smallSite) tryPull(repo string, n int) error {
	s.t.Helper()
	out := s.path("out")
	defer os.RemoveAll(out)
	image := fmt.Sprintf("docker://%s/%s:%d", s.near.Addr, repo, n)
	_, words, err := s.try("", "skopeo", "copy", "--preserve-digests", "--src-tls-verify=false",
		"--src-creds", s.near.User+":"+s.near.Password, image, "oci:"+out+":latest")
	if err != nil {
		return fmt.Errorf("pull %s:%d: %w\n%s", repo, n, err, words)
	}
	checkLayout(s.t, out, s.images[n])
	return nil
}

func (s *smallSite) pull(repo string, n int) {
	s.t.Helper()
	if err := s.tryPull(repo, n); err != nil {
		s.t.Fatal(err)
	}
}

// metric is one of near's.
func (s *smallSite) metric(name string) (v float64) {
	s.t.Helper()
	_, _, text := s.near.Do(http.MethodGet, "/metrics", nil, nil)
	_, after, found := strings.Cut(string(text), "\n"+name+" ")
	if _, err := fmt.Sscan(after, &v); !found || err != nil {
		s.t.Fatalf("metric %s: %v", name, err)
	}
	return v
}

// later has time pass for near: nothing is evicted that was pulled just now.
func (s *smallSite) later() {
	s.t.Helper()
	s.passed += 10 * time.Minute
	s.near.SetClock(s.passed)
}

// soon waits until something is so.
func (s *smallSite) soon(what string, is func() bool) {
	s.t.Helper()
	await.Within(90*time.Second).Every(100*time.Millisecond).Showing(s.status).Until(s.t, what, is)
}

// status is what an operator sees of near.
func (s *smallSite) status() string {
	s.t.Helper()
	return s.run(s.Options.Binary, "status", "--data", s.near.Options.Data)
}

// layer is the large blob of an image.
func (s *smallSite) layer(n int) (d digest.Digest) {
	s.t.Helper()
	blobs, err := os.ReadDir(filepath.Join(s.images[n].dir, "blobs", "sha256"))
	if err != nil {
		s.t.Fatal(err)
	}
	for _, b := range blobs {
		if info, err := b.Info(); err == nil && info.Size() > 1<<20 {
			d = digest.NewDigestFromEncoded(digest.SHA256, b.Name())
		}
	}
	return d
}

// TestACacheOnASmallDiskEvicts pulls more through a cache than its disk holds.
func TestACacheOnASmallDiskEvicts(t *testing.T) {
	t.Parallel()
	s := newSmallSite(t)
	s.push(s.near, "own/app", 0)
	s.pull("far/team/app", 1)
	s.later()
	s.pull("far/team/app", 2)

	// The node checks its prefetches after ten real seconds, and would fetch an evicted blob again. Only the test's jumps
	// of the clock let an eviction come earlier. A restart ends the prefetches.
	s.near.Stop()
	s.near.Restart()

	// Somebody pulls slowly, from before the eviction until after it.
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet,
		s.near.URL+"/v2/far/team/app/blobs/"+s.layer(1).String(), nil)
	if err != nil {
		t.Fatal(err)
	}
	req.SetBasicAuth(s.near.User, s.near.Password)
	slow, err := s.near.Client().Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer slow.Body.Close()
	hash := sha256.New()
	if _, err := io.CopyN(hash, slow.Body, 1<<20); err != nil {
		t.Fatal(err)
	}

	const evicted = "skerry_cache_evicted_blobs_total"
	last := 2
	for ; s.metric(evicted) == 0 && last+1 < siteImages; last++ {
		s.later()
		s.pull("far/team/app", last+1)
	}
	s.soon("something is evicted, and the disk has room", func() bool {
		return s.metric(evicted) > 0 && strings.Contains(s.status(), "pressure normal")
	})
	if _, err := io.Copy(hash, slow.Body); err != nil || digest.NewDigest(digest.SHA256, hash) != s.layer(1) {
		t.Errorf("a pull was disturbed by the eviction: %v", err)
	}

	if out := s.status(); !strings.Contains(out, "Evicted") {
		t.Errorf("status tells nothing of it:\n%s", out)
	}

	s.pull("far/team/app", last) // it may have come while the disk was full, and was not kept then
	fetched := s.metric("skerry_replicate_upstream_fetched_total")
	s.pull("far/team/app", 1)
	if s.metric("skerry_replicate_upstream_fetched_total") == fetched {
		t.Error("what was pulled least recently is still there")
	}
	s.far.Stop()
	s.pull("far/team/app", last)
	s.pull("own/app", 0)
	if err := s.tryPull("far/team/app", 2); err == nil {
		t.Error("what went after it is still there")
	}
	s.near.Stop()
	if out := s.run(s.Options.Binary, "check", "--data", s.near.Options.Data); !strings.HasPrefix(out, "0 problems") {
		t.Error(out)
	}
}

// TestAFullDiskCostsNoPull fills the disk of a cache: clients get what it cannot keep.
func TestAFullDiskCostsNoPull(t *testing.T) {
	t.Parallel()
	s := newSmallSite(t)
	s.pull("far/team/app", 1)
	hog := filepath.Join(s.disk, "hog")
	if err := s.fill(hog); !errors.Is(err, syscall.ENOSPC) {
		t.Fatal(err)
	}
	for n := 1; n < 4; n++ {
		s.pull("far/team/app", n)
	}
	if got := s.metric("skerry_replicate_upstream_fetched_bytes_total"); got > 2*layerBytes {
		t.Errorf("%v bytes are on a full disk", got)
	}
	if s.metric("skerry_replicate_upstream_unkept_total") == 0 {
		t.Error("the operator is not told")
	}
	if err := os.Remove(hog); err != nil {
		t.Fatal(err)
	}
	s.soon("what comes is kept again", func() bool {
		s.pull("far/team/app", 4)
		return s.metric("skerry_replicate_upstream_fetched_bytes_total") > 2*layerBytes
	})
	s.far.Stop()
	s.pull("far/team/app", 4)
}

// fill takes all room there is.
func (s *smallSite) fill(hog string) error {
	f, err := os.Create(hog)
	if err != nil {
		return err
	}
	defer f.Close()
	piece := make([]byte, 1<<20)
	for err == nil {
		_, err = f.Write(piece)
	}
	return err
}
