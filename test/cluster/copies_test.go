//go:build cluster

package cluster

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

// large is a blob size that cannot be copied in the time that a manifest push takes.
const large = 48 << 20

// TestAnImageOutlivesTheDiskThatTookIt pushes an image to one node, and destroys that node's disk as soon as the push
// is acknowledged.
func TestAnImageOutlivesTheDiskThatTookIt(t *testing.T) {
	t.Parallel()
	c := newCluster(t, "a", "b", "c")
	lost := c.nodes[1]
	layer := blob{seed: rand.Uint64(), size: large}
	layer.digest = digest.FromBytes(layer.bytes())
	a := newArtifact("team/app", []blob{newBlob(rand.New(rand.NewPCG(layer.seed, 0))), layer})
	lost.put(a)
	lost.Kill()
	lost.wipe()
	c.nodes[0].command("cluster", "remove", "--force", lost.name)
	for _, n := range c.without(lost) {
		n.wantArtifact(a)
	}
}

// TestASweepLeavesWhatCameBack pushes an image again after its blobs were condemned. The node has not unlinked the
// blobs yet, because a backup is running. Its sweep must find out that the blobs are no longer condemned.
func TestASweepLeavesWhatCameBack(t *testing.T) {
	t.Parallel()
	c := newClusterWith(t, "--grace", "5s")
	late := c.nodes[2]
	a, written := c.condemned(late)
	late.put(a)
	late.holds(a, "before it sweeps, or nothing is tested")
	written()
	late.command("gc")
	late.holds(a, "after it swept")
	for _, n := range c.nodes {
		n.wantArtifact(a)
		n.command("check")
	}
}

// TestASweepWaitsForTheOthers cuts the power of a node just after it has acknowledged a new push of condemned blobs.
// The node then starts alone, with metadata from before that push.
func TestASweepWaitsForTheOthers(t *testing.T) {
	t.Parallel()
	c := newClusterWith(t, "--grace", "5s")
	late := c.nodes[2]
	a, _ := c.condemned(late)
	late.putBlobs(a)
	late.Kill()
	if err := os.Remove(filepath.Join(late.Options.Data, "raft", "agreed")); err != nil { // it is not synced
		t.Fatal(err)
	}
	c.isolate(late)
	late.Restart()
	for range 20 {
		late.holds(a, "alone")
		time.Sleep(100 * time.Millisecond) //nolint:forbidigo // it is to stay so
	}
	c.heal()
	late.put(a)
	late.command("gc")
	late.holds(a, "after it swept")
}

// condemned returns an image whose blobs were on all nodes, and are now condemned. The blobs stay on the disk of late,
// because late runs a backup until written is called.
func (c *cluster) condemned(late *node) (a *artifact, written func()) {
	c.t.Helper()
	layer := blob{seed: rand.Uint64(), size: large}
	layer.digest = digest.FromBytes(layer.bytes())
	a = newArtifact("team/app", []blob{newBlob(rand.New(rand.NewPCG(layer.seed, 0))), layer})
	for _, n := range c.nodes {
		n.put(a) // each holds the blobs
	}
	c.delete(a)
	collected := func(args ...string) int {
		var report struct{ Blobs int }
		out := c.nodes[0].command(append([]string{"gc", "-o", "json"}, args...)...)
		if err := json.Unmarshal([]byte(out), &report); err != nil {
			c.t.Fatal(err)
		}
		return report.Blobs
	}
	collected() // renews the leases of the pushes for the last time
	c.eventually("the grace has ended", func() error {
		if n := collected("--dry-run"); n < len(a.blobs) {
			return fmt.Errorf("for %d blobs", n)
		}
		return nil
	})

	written = late.backup() // only now, because a collection waits for a backup that is older than the grace
	if n := collected(); n != len(a.blobs) {
		c.t.Fatalf("%d blobs are condemned, want %d", n, len(a.blobs))
	}
	return a, written
}

// backup starts a backup that blocks until written is called.
func (n *node) backup() (written func()) {
	n.net.t.Helper()
	cmd := exec.Command(n.Options.Binary, "backup", "create", "-", "--data", n.Options.Data)
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err == nil {
		_, err = io.ReadFull(out, make([]byte, 1))
	}
	if err != nil {
		n.net.t.Fatalf("backup of %s: %v", n.name, err)
	}
	return func() {
		n.net.t.Helper()
		_, err := io.Copy(io.Discard, out)
		if err = errors.Join(err, cmd.Wait()); err != nil {
			n.net.t.Fatalf("backup of %s: %v", n.name, err)
		}
	}
}

// holds fails the test unless the node has the blobs of a on its disk.
func (n *node) holds(a *artifact, when string) {
	n.net.t.Helper()
	for _, b := range a.blobs {
		if n.blobFile(b.digest) == "" {
			n.net.t.Fatalf("%s has no blob %s %s", n.name, b.digest, when)
		}
	}
}

// put pushes a whole artifact, by digest.
func (n *node) put(a *artifact) {
	n.net.t.Helper()
	n.putBlobs(a)
	kind := http.Header{"Content-Type": {ocispec.MediaTypeImageManifest}}
	status, _, body := n.Do(http.MethodPut, manifestPath(a), kind, bytes.NewReader(a.manifest))
	if status != http.StatusCreated {
		n.net.t.Fatalf("push manifest to %s: %d %s", n.name, status, body)
	}
}

func (n *node) putBlobs(a *artifact) {
	n.net.t.Helper()
	for _, b := range a.blobs {
		path := "/v2/" + a.repo + "/blobs/uploads/?digest=" + b.digest.String()
		status, _, body := n.Do(http.MethodPost, path, nil, bytes.NewReader(b.bytes()))
		if status != http.StatusCreated {
			n.net.t.Fatalf("push blob to %s: %d %s", n.name, status, body)
		}
	}
}

// wantArtifact reads the manifest and all blobs of a, and fails the test if one is wrong.
func (n *node) wantArtifact(a *artifact) {
	n.net.t.Helper()
	status, _, body := n.Do(http.MethodGet, manifestPath(a), nil, nil)
	if status != http.StatusOK || !bytes.Equal(body, a.manifest) {
		n.net.t.Errorf("manifest from %s: %d %s", n.name, status, body)
	}
	for _, b := range a.blobs {
		if status, _, body := n.Do(http.MethodGet, blobPath(a.repo, b.digest), nil, nil); status != http.StatusOK ||
			digest.FromBytes(body) != b.digest {
			n.net.t.Errorf("blob of %d bytes from %s: %d, %d bytes", b.size, n.name, status, len(body))
		}
	}
}
