//go:build cluster

package cluster

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

// listsAt waits until a node lists all nodes at their addresses.
func (c *cluster) listsAt(at *node, address func(*node) string) {
	c.t.Helper()
	c.eventually("the addresses are recorded", func() error {
		out := at.command("cluster", "members")
		for _, n := range c.nodes {
			if !strings.Contains(out, " "+address(n)+" ") {
				return fmt.Errorf("%s is not at %s:\n%s", n.name, address(n), out)
			}
		}
		return nil
	})
}

// TestASiteMovesToAnotherNetwork gives all nodes new addresses. The old ones give no answer at all.
func TestASiteMovesToAnotherNetwork(t *testing.T) {
	t.Parallel()
	for name, address := range map[string]func(*node) string{
		"IPv4": func(n *node) string { return n.ip() + ":5000" },
		"IPv6": func(n *node) string { return fmt.Sprintf("[fd99::%d]:5001", n.number) },
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, "a", "b", "c")
			before := c.nodes[0].push("team/app", "before")
			args := []string{"--cluster-secret", strings.Repeat("0123456789abcdefghij", 2)}
			old := c.nodes
			c.nodes = nil
			for _, n := range old {
				n.Kill()
				c.nodes = append(c.nodes, c.prepare(n.number, c.net.host(n.number+10)))
			}
			for i, n := range c.nodes {
				c.net.ip("-n", n.host.name(), "addr", "add", fmt.Sprintf("fd99::%d/64", n.number), "dev", "eth0", "nodad")
				args = append(args, "--peers", address(n))
				for _, gone := range old {
					n.dropFrom(gone.host)
				}
				n.Options.Data, n.Password = old[i].Options.Data, old[i].Password
			}
			for i, n := range c.nodes {
				n.Options.Args = append(n.Options.Args, args...)
				if name == "IPv6" {
					n.Options.Args = append(n.Options.Args, "--peer-listen", address(n))
				}
				n.Restart()
				if status, _, _, err := n.try(http.MethodGet, "/readyz/writes", nil, nil); i == 0 && status == http.StatusOK {
					t.Errorf("writes are ready on the only node that runs: %v", err)
				}
			}
			c.listsAt(c.nodes[0], address)
			after := c.nodes[2].push("team/app", "after")
			for _, n := range c.nodes {
				n.wantPull("team/app", "before", before)
				n.wantPull("team/app", "after", after)
			}
		})
	}
}

// TestNodesJoinThoughTheirHostNamesLeadNowhere starts nodes that listen on all addresses. Like clones, they all have
// the same host name, and they have no name server.
func TestNodesJoinThoughTheirHostNamesLeadNowhere(t *testing.T) {
	t.Parallel()
	c := newClusterWith(t, "--peer-listen", ":5001")
	c.listsAt(c.nodes[0], func(n *node) string { return n.ip() + ":5001" })
	img := c.nodes[1].push("team/app", "v1")
	for _, n := range c.nodes {
		n.wantPull("team/app", "v1", img)
	}
}
