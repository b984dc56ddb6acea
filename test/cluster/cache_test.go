//go:build cluster

package cluster

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/opencontainers/go-digest"
	"golang.org/x/sync/errgroup"

	"skerry.dev/skerry/test/line"
)

// TestACacheFetchesOnceForAllNodes pulls an upstream image through three nodes at once. The image is downloaded only
// once. It stays available after the upstream and one node have failed.
func TestACacheFetchesOnceForAllNodes(t *testing.T) {
	t.Parallel()
	c := newCluster(t, "a", "b", "c")
	far := c.prepare(len(c.nodes)+1, c.net.host(len(c.nodes)+1))
	far.Restart()
	there := someArtifact(8)
	far.put(there)
	far.command("role", "grant", "system:image-puller", "--group", "system:unauthenticated", "--on", "team")
	l := c.line(far)
	c.cacheOf(l)
	here := *there
	here.repo = "far/" + there.repo

	var all sync.WaitGroup
	for _, n := range c.nodes {
		all.Go(func() {
			if err := n.reads(&here); err != nil {
				t.Errorf("%s: %v", n.name, err)
			}
		})
	}
	all.Wait()
	var size int64
	for _, b := range here.blobs {
		size += int64(b.size)
	}
	if l.Blobs() != size {
		t.Errorf("%d bytes came over the line for an image of %d", l.Blobs(), size)
	}
	l.Is(func(w http.ResponseWriter, _ *http.Request, _ http.Handler) { w.WriteHeader(http.StatusBadGateway) })
	c.wantCopies(&here, 2)
	lost := c.holders(here.blobs[0])[0]
	lost.Kill()
	for _, n := range c.without(lost) { // without a retry, even if the lost node was the leader
		if err := n.reads(&here); err != nil {
			t.Errorf("%s: %v", n.name, err)
		}
	}
}

// reads pulls the manifest of an artifact, and then all its blobs in parallel, as clients do.
func (n *node) reads(a *artifact) error {
	if status, _, _, err := n.try(http.MethodGet, manifestPath(a), nil, nil); err != nil || status != http.StatusOK {
		return fmt.Errorf("manifest: %d: %w", status, err)
	}
	var all errgroup.Group
	for _, b := range a.blobs {
		all.Go(func() error {
			status, _, got, err := n.try(http.MethodGet, blobPath(a.repo, b.digest), nil, nil)
			if err != nil || status != http.StatusOK || digest.FromBytes(got) != b.digest {
				return fmt.Errorf("%d bytes of %s: %d: %w", len(got), b.digest, status, err)
			}
			return nil
		})
	}
	return all.Wait()
}

// line returns a proxy to a node outside the cluster. The proxy listens in the clients' namespace.
func (c *cluster) line(far *node) *line.Line {
	c.t.Helper()
	var near net.Listener
	err := inside(c.net.hub, func() (err error) {
		near, err = net.Listen("tcp", "10.99.0.254:0") //nolint:noctx // at once
		return err
	})
	if err != nil {
		c.t.Fatal(err)
	}
	return line.New(c.t, near, far.Client().Transport, far.URL)
}

// apply applies configuration objects at this node.
func (n *node) apply(objects string) {
	n.net.t.Helper()
	file := filepath.Join(n.net.t.TempDir(), "objects.yaml")
	if err := os.WriteFile(file, []byte(objects), 0o600); err != nil {
		n.net.t.Fatal(err)
	}
	n.command("apply", "-f", file)
}

// cacheOf makes the cluster a cache of the registry behind a line.
func (c *cluster) cacheOf(l *line.Line) {
	c.t.Helper()
	c.nodes[0].apply(line.Cache(l.Addr, ""))
	c.eventually("all nodes know", func() error {
		for _, n := range c.nodes {
			status, _, body, err := n.try(http.MethodGet, "/v2/far/team/app/tags/list", nil, nil)
			if err != nil || status != http.StatusOK {
				return fmt.Errorf("%s: %d %s: %w", n.name, status, body, err)
			}
		}
		return nil
	})
}
