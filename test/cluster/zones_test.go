//go:build cluster

package cluster

import (
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// TestMoreZonesLostThanCopies loses two zones of five, and with them both copies of a blob. The nodes report that blob
// as unavailable, and serve everything else. The blob is back as soon as one of its holders returns.
func TestMoreZonesLostThanCopies(t *testing.T) {
	t.Parallel()
	c := newClusterIn(t, []string{"a", "b", "c", "d", "e"}, "--repair-after", "12s")
	a := someArtifact(12)
	for i, n := range c.nodes[:3] { // one node may send all its copies to the nearest other node
		n.put(newArtifact(a.repo, a.blobs[4*i:4*i+4]))
	}
	c.settle(a)

	// A blob has three copies if the node that received it is not one of its intended holders.
	on := slices.IndexFunc(a.blobs, func(b blob) bool { return len(c.holders(b)) == 2 })
	if on < 0 {
		t.Fatal("no blob is on two nodes")
	}
	gone := a.blobs[on]
	lost := c.holders(gone)
	left := slices.DeleteFunc(slices.Clone(c.nodes), func(n *node) bool { return slices.Contains(lost, n) })
	kept := slices.IndexFunc(a.blobs, func(b blob) bool {
		return slices.ContainsFunc(c.holders(b), func(n *node) bool { return slices.Contains(left, n) })
	})
	if kept < 0 {
		t.Fatal("all blobs are on the same two nodes: nothing is left to be read")
	}
	for _, n := range lost {
		n.Kill()
	}
	get := func(n *node, method string, b blob) int {
		status, _, _ := n.Do(method, blobPath(a.repo, b.digest), nil, nil)
		return status
	}
	// Check at once, and again when the blobs are counted.
	for i, says := range []string{"NodesAway", "only on unreachable nodes"} {
		c.eventually("status says "+says, func() error {
			if out := left[0].command("status"); !strings.Contains(out, says) {
				return errors.New(out)
			}
			return nil
		})
		c.eventually("pushes go on", func() error {
			_, err := left[0].tryPush("team/other", fmt.Sprint("v", i))
			return err
		})
		for _, n := range left {
			if status := get(n, http.MethodGet, gone); status != http.StatusServiceUnavailable {
				t.Errorf("%s: %s answers %d for a blob that is away, want 503", says, n.name, status)
			}
			if status := get(n, http.MethodGet, a.blobs[kept]); status != http.StatusOK {
				t.Errorf("%s: %s answers %d for a blob that is there", says, n.name, status)
			}
		}
	}
	c.eventually("a client that has the blob would push it again", func() error {
		if status := get(left[0], http.MethodHead, gone); status != http.StatusNotFound {
			return fmt.Errorf("it is told %d", status)
		}
		return nil
	})

	lost[1].Restart()
	for _, n := range left {
		c.eventually(fmt.Sprintf("%s has it all again", n.name), func() error {
			if status := get(n, http.MethodGet, gone); status != http.StatusOK {
				return fmt.Errorf("it answers %d", status)
			}
			return nil
		})
	}
	c.eventually("status is content with the blobs", func() error {
		if out := left[0].command("status"); strings.Contains(out, "only on unreachable nodes") {
			return errors.New(out)
		}
		return nil
	})
}

// TestAShipTakesInCopiesWhileItsLineIsOpen puts one node of three on a ship. Outside the windows of its link, the ship
// fetches the blobs that are pulled there, but no copies of pushes ashore. All nodes report how many bytes it received.
func TestAShipTakesInCopiesWhileItsLineIsOpen(t *testing.T) {
	t.Parallel()
	c := newClusterIn(t, []string{"shore", "shore", "ship"})
	ashore, ship := c.nodes[0], c.nodes[2]
	zone := func(link, says string) {
		t.Helper()
		ashore.apply("apiVersion: skerry.dev/v1\nkind: Zone\nmetadata: {name: ship}\nspec: {link: {" + link + "}}\n")
		c.eventually("the ship knows", func() error {
			if out := ship.command("status"); !regexp.MustCompile(`(?m)^Into zone +ship +` + says).MatchString(out) {
				return errors.New(out)
			}
			return nil
		})
	}
	later := time.Now().UTC().AddDate(0, 0, 3).Format("Mon")
	zone("windows: [{days: ["+later+"], from: 00:00, to: 01:00}]", "clients only +0 B this month +copies resume at ")
	pulled, pushed := someArtifact(8), someArtifact(8)
	pulled.repo = "team/pulled"
	ashore.put(pulled)
	ashore.put(pushed)
	c.wantCopies(pushed, 2)
	ship.wantArtifact(pulled)
	for _, b := range pushed.blobs {
		if slices.Contains(c.holders(b), ship) {
			t.Errorf("the ship has %s, which nobody pulled there", b.digest)
		}
	}
	zone("monthlyBytes: 1G", "open +[1-9].* of 954 MiB")
	c.eventually("copies come", func() error {
		if !slices.ContainsFunc(pushed.blobs, func(b blob) bool { return slices.Contains(c.holders(b), ship) }) {
			return errors.New("there is none")
		}
		return nil
	})
	ship.Stop() // saves the byte count
	ship.Restart()
	ashore.Restart() // reads the count at once
	c.eventually("those ashore know what came", func() error {
		if out := ashore.command("status"); !regexp.MustCompile(`(?m)^Into zone +ship +open +[1-9]`).MatchString(out) {
			return errors.New(out)
		}
		return nil
	})
}

// settle waits until each blob of a has its copies, and the number of copies has stopped growing.
func (c *cluster) settle(a *artifact) {
	c.t.Helper()
	c.wantCopies(a, 2)
	before := 0
	c.eventually("no more copies are made", func() error {
		copies := 0
		for _, b := range a.blobs {
			copies += len(c.holders(b))
		}
		if copies == before {
			return nil
		}
		time.Sleep(time.Second) //nolint:forbidigo // that nothing comes is only to be waited for
		err := fmt.Errorf("%d, and %d before", copies, before)
		before = copies
		return err
	})
}
