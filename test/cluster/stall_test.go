//go:build cluster

package cluster

import (
	"bytes"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"skerry.dev/skerry/blobstore/stall"
)

const (
	// stallLasts is how long a disk hangs in these tests. It is much longer than an election takes.
	stallLasts = 25 * time.Second
	// stallWait is the longest time that a client of another node may wait meanwhile.
	stallWait = 10 * time.Second
)

// TestAStalledDiskHoldsUpNoOtherNode stalls the disk of a follower, and then that of the leader. The other nodes must
// acknowledge pushes and serve pulls meanwhile.
func TestAStalledDiskHoldsUpNoOtherNode(t *testing.T) {
	c := newClusterOnDisks(t, "a", "b", "c")
	before := map[string]*image{}
	for _, n := range c.nodes {
		before["from-"+n.name] = n.push("team/app", "from-"+n.name)
	}
	for _, leads := range []bool{false, true} {
		stalled := c.leader(c.nodes[0])
		if !leads {
			stalled = c.without(stalled)[0]
		}
		t.Logf("the disk of %s stalls; it leads: %t", stalled.name, leads)
		answer := sync.OnceFunc(stalled.disk.resume)
		t.Cleanup(answer)
		stalled.disk.hang()
		end := time.Now().Add(stallLasts)
		var working sync.WaitGroup
		for _, n := range c.without(stalled) {
			working.Go(func() { c.useUntil(end, n, fmt.Sprintf("%s-%t", n.name, leads), before) })
		}
		working.Wait()
		answer()
		c.settleNodes()
		last := c.nodes[0].push("team/app", "last")
		for _, n := range c.nodes {
			c.eventually(n.name+" follows", func() error { return n.pulls("last", last) })
		}
	}
}

// TestAHungNodeSaysSo stalls the disk of a follower until all nodes report it.
func TestAHungNodeSaysSo(t *testing.T) {
	t.Parallel()
	c := newClusterOnDisks(t, "a", "b", "c")
	leader := c.leader(c.nodes[0])
	hung := c.without(leader)[0]
	answer := sync.OnceFunc(hung.disk.resume)
	t.Cleanup(answer)
	hung.disk.hang()
	var img *image
	c.eventually("the others take a push", func() (err error) {
		img, err = leader.tryPush("team/app", "v1")
		return err
	})
	<-time.After(stall.Limit)
	c.statusHas(hung, "is stalled")
	c.statusHas(leader, "node "+hung.name+": the metadata log is stalled")
	for _, path := range []string{"/v2/team/app/manifests/v1", "/readyz", "/readyz/writes"} {
		c.eventually(path+" is refused", func() error {
			if status, _, _, err := hung.try(http.MethodGet, path, nil, nil); status != http.StatusServiceUnavailable {
				return fmt.Errorf("status %d: %w", status, err)
			}
			return nil
		})
	}
	answer()
	c.eventually("the node catches up", func() error { return hung.pulls("v1", img) })
}

// TestALeaderThatNobodyCanConnectToStepsDown lets the heartbeats of the leader through, so that no election begins.
func TestALeaderThatNobodyCanConnectToStepsDown(t *testing.T) {
	t.Parallel()
	c := newCluster(t, "a", "b", "c")
	old := c.leader(c.nodes[0])
	rest := c.without(old)
	for _, n := range rest {
		old.closePort(n.host)
	}
	c.statusHas(rest[0], "2 of 3 nodes reachable")
	c.statusHas(old, "This node is cut off from the leader")
	c.eventually("the others take a push", func() error {
		_, err := rest[0].tryPush("team/app", "v1")
		return err
	})
}

// statusHas waits until the status of n contains text.
func (c *cluster) statusHas(n *node, text string) {
	c.t.Helper()
	c.eventually(fmt.Sprintf("the status of %s has %q", n.name, text), func() error {
		out, err := n.attempt("status")
		if err == nil && !strings.Contains(out, text) {
			return fmt.Errorf("it is\n%s", out)
		}
		return err
	})
}

// useUntil pushes images to n and pulls them, together with the images in before. It fails the test if a push or a pull
// takes too long. It retries a refused push, and counts the retries as waiting time.
func (c *cluster) useUntil(end time.Time, n *node, tag string, before map[string]*image) {
	var pushed, pulled int
	var push, pull time.Duration
	for i := 0; time.Now().Before(end); i++ {
		begun := time.Now()
		img, err := n.tryPush("team/app", fmt.Sprint(tag, i))
		for err != nil && time.Now().Before(end) {
			img, err = n.tryPush("team/app", fmt.Sprint(tag, i))
		}
		push = max(push, time.Since(begun))
		if err != nil {
			c.t.Errorf("%s refuses a push: %v", n.name, err)
			break
		}
		pushed++
		before := maps.Clone(before)
		before[fmt.Sprint(tag, i)] = img
		for tag, img := range before {
			begun = time.Now()
			if err := n.pulls(tag, img); err != nil {
				c.t.Errorf("%s: %v", n.name, err)
			}
			pulled, pull = pulled+1, max(pull, time.Since(begun))
		}
	}
	c.t.Logf("%s acknowledged %d pushes, the slowest after %v, and %d pulls, the slowest after %v",
		n.name, pushed, push, pulled, pull)
	if push > stallWait || pull > answerMax {
		c.t.Errorf("clients of %s wait too long", n.name)
	}
}

// pulls returns an error if the node does not serve all bytes of an image.
func (n *node) pulls(tag string, img *image) error {
	paths := map[string][]byte{"manifests/" + tag: img.manifest}
	for d, b := range img.blobs {
		paths["blobs/"+d.String()] = b
	}
	for path, want := range paths {
		status, _, got, err := n.try(http.MethodGet, "/v2/team/app/"+path, nil, nil)
		if err != nil || status != http.StatusOK || !bytes.Equal(got, want) {
			return fmt.Errorf("%s: %d with %d bytes of %d: %w", path, status, len(got), len(want), err)
		}
	}
	return nil
}
