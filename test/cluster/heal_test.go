//go:build cluster

package cluster

import (
	"bytes"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"
)

// blobFile returns the path of a blob on the node's disk, or "" if the node does not have it.
func (n *node) blobFile(d digest.Digest) (found string) {
	n.net.t.Helper()
	err := filepath.WalkDir(n.Options.Data, func(path string, e fs.DirEntry, err error) error {
		if err == nil && e.Type().IsRegular() && e.Name() == d.Encoded() && !strings.Contains(path, "quarantine") {
			found = path
		}
		return nil // a file that is deleted during the walk counts as absent
	})
	if err != nil {
		n.net.t.Fatal(err)
	}
	return found
}

// holders returns the nodes that have the right bytes of a blob on their disks.
func (c *cluster) holders(b blob) (all []*node) {
	for _, n := range c.nodes {
		if path := n.blobFile(b.digest); path != "" {
			if got, err := os.ReadFile(path); err == nil && bytes.Equal(got, b.bytes()) {
				all = append(all, n)
			}
		}
	}
	return all
}

// wantCopies waits until each blob of a is on at least that many nodes.
func (c *cluster) wantCopies(a *artifact, copies int) {
	c.t.Helper()
	c.eventually(fmt.Sprint("each blob is on ", copies, " nodes"), func() error {
		for _, b := range a.blobs {
			if n := len(c.holders(b)); n < copies {
				return fmt.Errorf("%s is on %d", b.digest, n)
			}
		}
		return nil
	})
}

func someArtifact(blobs int) *artifact {
	r := rand.New(rand.NewPCG(rand.Uint64(), 1))
	all := make([]blob, blobs)
	for i := range all {
		all[i] = newBlob(r)
	}
	return newArtifact("team/app", all)
}

// TestDamagedBytesAreFetchedFromAnotherNode flips a bit on one disk.
func TestDamagedBytesAreFetchedFromAnotherNode(t *testing.T) {
	t.Parallel()
	c := newClusterWith(t)
	a := someArtifact(3)
	c.nodes[0].put(a)
	c.wantCopies(a, 2)
	bad := a.blobs[1]
	victim := c.holders(bad)[0]
	path := victim.blobFile(bad.digest)
	b := bad.bytes()
	b[len(b)/2] ^= 1
	if err := os.Chmod(path, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, b, 0o600); err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command(victim.Options.Binary, "scrub", "--data", victim.Options.Data).CombinedOutput()
	if err == nil || !strings.Contains(string(out), bad.digest.String()) {
		t.Errorf("scrub of a damaged blob: %v, %s", err, out)
	}
	c.wantCopies(a, 2) // before any read, because a read would repair it too
	if out := victim.command("status"); strings.Contains(out, "Quarantined") {
		t.Errorf("healed, it says %s", out)
	}
	for _, n := range c.nodes {
		n.command("check")
		n.wantArtifact(a)
	}
}

// TestDeletedFilesComeBack deletes blobs from the disk of a stopped node.
func TestDeletedFilesComeBack(t *testing.T) {
	t.Parallel()
	c := newClusterWith(t)
	a := someArtifact(5)
	c.nodes[0].put(a)
	c.wantCopies(a, 2)
	victim := c.holders(a.blobs[0])[0]
	victim.Stop()
	lost := victim.dropBlobs(a)
	victim.Restart()
	c.eventually("it says so", func() error {
		if n := strings.Count(victim.Log(), `"copy of a blob lost"`); n < lost {
			return fmt.Errorf("of %d blobs, of %d\n%s", n, lost, victim.Log())
		}
		return nil
	})
	c.wantCopies(a, 2)
	for _, n := range c.nodes {
		n.wantArtifact(a)
		n.command("check")
	}
}

// dropBlobs deletes the blobs of an artifact from the node's disk, and returns how many files it has deleted.
func (n *node) dropBlobs(a *artifact) (dropped int) {
	n.net.t.Helper()
	for _, b := range a.blobs {
		if path := n.blobFile(b.digest); path != "" {
			if err := os.Remove(path); err != nil {
				n.net.t.Fatal(err)
			}
			dropped++
		}
	}
	return dropped
}

// TestOneNodeOfThreeRestoresTheOthers deletes all blobs from two nodes.
func TestOneNodeOfThreeRestoresTheOthers(t *testing.T) {
	t.Parallel()
	c := newClusterWith(t)
	a := someArtifact(5)
	for _, n := range c.nodes {
		n.put(a) // each holds the blobs
	}
	c.wantCopies(a, 3)
	for _, n := range c.nodes[:2] {
		n.Stop()
		n.dropBlobs(a)
	}
	for _, n := range c.nodes[:2] {
		n.Restart()
	}
	c.wantCopies(a, 2)
	for _, n := range c.nodes {
		n.wantArtifact(a)
		n.command("check")
	}
}

// TestConditionsTellOfTheCluster kills one node of three and then another, and checks the status after each step.
func TestConditionsTellOfTheCluster(t *testing.T) {
	t.Parallel()
	c := newClusterWith(t)
	watcher := c.nodes[0]
	says := func(words ...string) {
		t.Helper()
		c.eventually(fmt.Sprintf("status says %q", words), func() error {
			out := watcher.command("status", "-o", "wide")
			for _, w := range words {
				if !strings.Contains(out, w) {
					return fmt.Errorf("no %q in\n%s", w, out)
				}
			}
			return nil
		})
	}
	says("3 of 3 nodes reachable", "all 3 nodes respond")
	c.nodes[2].Kill()
	says("2 of 3 nodes reachable", "n3", "NodesAway", "MinimumAvailability")
	c.nodes[1].Kill()
	says("no leader", "NoQuorum", "ReadsOnly")
	for _, n := range c.nodes[1:] {
		n.Restart()
	}
	says("3 of 3 nodes reachable", "leader n", "all 3 nodes respond")
}
