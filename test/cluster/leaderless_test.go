//go:build cluster

package cluster

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/test/line"
)

// A question is a request to a cache, with a check of its answer.
type question struct {
	method, path string
	right        func(body []byte) bool
}

// questions returns all requests that clients make for the images of a repository, whose tags are v0, v1, and so on. A
// tag may also point to one of the newer images.
func questions(repo string, images []*image, newer ...*image) (all []question) {
	get := func(path string, right func([]byte) bool) {
		all = append(all, question{http.MethodGet, "/v2/" + repo + path, right})
		if !strings.HasPrefix(path, "/blobs/") { // HEAD of a blob is for pushes, not for pulls
			all = append(all, question{http.MethodHead, "/v2/" + repo + path, func(b []byte) bool { return len(b) == 0 }})
		}
	}
	is := func(d digest.Digest) func([]byte) bool {
		return func(body []byte) bool { return digest.FromBytes(body) == d }
	}
	for i, img := range images {
		get(fmt.Sprint("/manifests/v", i), func(body []byte) bool {
			return slices.ContainsFunc(append(newer, img), func(img *image) bool { return is(img.digest)(body) })
		})
		get("/manifests/"+img.digest.String(), is(img.digest))
		get("/referrers/"+img.digest.String(), func(body []byte) bool { return strings.Contains(string(body), "manifests") })
		for d := range img.blobs {
			get("/blobs/"+d.String(), is(d))
		}
	}
	get("/tags/list", func(body []byte) bool { return strings.Contains(string(body), `"v0"`) })
	return all
}

// answers returns an error unless the node gives the right answer.
func (n *node) answers(q question) error {
	status, _, body, err := n.try(q.method, q.path, nil, nil)
	if err != nil || status != http.StatusOK || !q.right(body) {
		return fmt.Errorf("%s %s: %d %.300s: %w", q.method, q.path, status, body, err)
	}
	return nil
}

// answerMax is how long a client may wait for content that the node has, even if other nodes are down.
const answerMax = 4 * time.Second

// answer repeats all questions at the nodes for some time, without a pause. Each answer must be right, and must come
// within answerMax.
func (c *cluster) answer(during time.Duration, all []question, nodes ...*node) {
	c.t.Helper()
	var asking sync.WaitGroup
	for _, n := range nodes {
		asking.Go(func() {
			asked, slowest := 0, time.Duration(0)
			for end := time.Now().Add(during); time.Now().Before(end); {
				for _, q := range all {
					begun := time.Now()
					if err := n.answers(q); err != nil {
						c.t.Errorf("%s: %v", n.name, err)
						return
					}
					asked, slowest = asked+1, max(slowest, time.Since(begun))
				}
			}
			if c.t.Logf("%s answered %d requests, the slowest after %v", n.name, asked, slowest); slowest > answerMax {
				c.t.Errorf("%s answered after %v", n.name, slowest)
			}
		})
	}
	asking.Wait()
}

// newCache returns three nodes that cache another registry. They check the upstream at each pull.
func newCache(t *testing.T) (c *cluster, far *node, l *line.Line) {
	t.Helper()
	c = newCluster(t, "a", "b", "c")
	far = c.prepare(len(c.nodes)+1, c.net.host(len(c.nodes)+1))
	far.Restart()
	far.command("role", "grant", "system:image-puller", "--group", "system:unauthenticated", "--on", "team")
	l = c.line(far)
	c.nodes[0].apply(line.Cache(l.Addr, "freshFor: 0s"))
	return c, far, l
}

// cached repeats the questions at each node until the node answers all of them.
func (c *cluster) cached(all []question, nodes ...*node) {
	c.t.Helper()
	for _, n := range nodes {
		for _, q := range all {
			c.eventually(n.name+" caches it", func() error { return n.answers(q) })
		}
	}
}

// TestACacheAnswersWithoutALeader kills the leader as soon as other nodes have the cached blobs, and queries these
// nodes at once. In one round the upstream is down, and in the other it has a newer image.
func TestACacheAnswersWithoutALeader(t *testing.T) {
	t.Parallel()
	c, far, l := newCache(t)
	for round := range 2 {
		repo := fmt.Sprint("team/app", round)
		images := []*image{far.push(repo, "v0"), far.push(repo, "v1"), far.push(repo, "v2")}
		lost := c.leader(c.nodes[0])
		left := c.without(lost)
		all := questions("far/"+repo, images)
		c.cached(all, c.nodes[round%len(c.nodes)])
		c.eventually("others have it", func() error {
			for _, img := range images {
				for d := range img.blobs {
					if left[0].blobFile(d) == "" && left[1].blobFile(d) == "" {
						return errors.New("nobody has " + d.String())
					}
				}
			}
			return nil
		})
		if lost.Kill(); round%2 == 0 {
			l.Is(func(w http.ResponseWriter, _ *http.Request, _ http.Handler) { w.WriteHeader(http.StatusBadGateway) })
		} else {
			all = questions("far/"+repo, images, far.push(repo, "v0"))
		}
		c.answer(5*time.Second, all, left...)
		lost.Restart()
		l.Is(nil)
		c.settleNodes()
	}
}

// TestACopyOfWhichNobodyHasHeardIsRead kills the leader after the fetched blobs were copied, but before all nodes have
// recorded the copies. A network delay widens this window.
func TestACopyOfWhichNobodyHasHeardIsRead(t *testing.T) {
	t.Parallel()
	c, far, l := newCache(t)
	image := someArtifact(8)
	far.put(image)
	image.repo = "far/" + image.repo
	c.cached([]question{{http.MethodGet, manifestPath(image), func([]byte) bool { return true }}}, c.nodes...)
	lost := c.leader(c.nodes[0])
	for _, n := range c.nodes {
		defer n.slow(100 * time.Millisecond)()
	}
	var all sync.WaitGroup
	for _, n := range c.nodes {
		all.Go(func() {
			if err := n.reads(image); err != nil {
				t.Errorf("%s: %v", n.name, err)
			}
		})
	}
	all.Wait()
	l.Is(func(w http.ResponseWriter, _ *http.Request, _ http.Handler) { w.WriteHeader(http.StatusBadGateway) })
	c.wantCopies(image, 2)
	lost.Kill()
	for _, n := range c.without(lost) {
		if err := n.reads(image); err != nil {
			t.Errorf("%s: %v", n.name, err)
		}
	}
}

// TestACacheThatIsCutOffAnswers queries an isolated node for a long time. The node serves the content that it has, and
// passes through the blobs that it can fetch but cannot record. For new images it answers 503 with Retry-After.
func TestACacheThatIsCutOffAnswers(t *testing.T) {
	t.Parallel()
	c, far, _ := newCache(t)
	images := []*image{far.push("team/app", "v0"), far.push("team/app", "v1"), far.push("team/app", "v2")}
	c.cached(questions("far/team/app", images), c.nodes...)
	var rest []*artifact // only their manifests are cached
	for i := range 4 {
		a := newArtifact(fmt.Sprint("team/rest", i), someArtifact(20).blobs)
		far.put(a)
		a.repo = "far/" + a.repo
		c.cached([]question{{http.MethodGet, manifestPath(a), func([]byte) bool { return true }}}, c.nodes...)
		rest = append(rest, a)
	}

	cut := c.leader(c.nodes[0])
	c.isolate(cut)
	all := slices.DeleteFunc(questions("far/team/app", images, far.push("team/app", "v0")), func(q question) bool {
		_, d, blob := strings.Cut(q.path, "/blobs/")
		return blob && cut.blobFile(digest.Digest(d)) == ""
	})
	fetches := func() {
		t.Helper()
		for _, a := range rest {
			begun := time.Now()
			if err := cut.reads(a); err != nil {
				t.Errorf("%s: %v", a.repo, err)
			}
			t.Logf("%s is read after %v", a.repo, time.Since(begun))
		}
	}
	fetches()
	c.answer(20*time.Second, all, cut)
	fetches()
	later := far.push("team/app", "later")
	for _, name := range []string{"later", later.digest.String()} {
		status, head, body := cut.Do(http.MethodGet, "/v2/far/team/app/manifests/"+name, nil, nil)
		if status != http.StatusServiceUnavailable || head.Get("Retry-After") == "" ||
			!strings.Contains(string(body), "cannot agree") {
			t.Errorf("what is new: %d %v %s", status, head, body)
		}
	}
	c.heal()
	c.eventually("it is fetched", func() error {
		return cut.answers(question{http.MethodGet, "/v2/far/team/app/manifests/later", func(b []byte) bool {
			return digest.FromBytes(b) == later.digest
		}})
	})
	for _, a := range rest {
		c.wantCopies(a, 1)
	}
}
