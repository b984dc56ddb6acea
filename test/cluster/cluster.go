//go:build cluster

package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/test/await"
	"skerry.dev/skerry/test/skerry"
)

// patience is how long a test waits for a cluster to reach an expected state.
const patience = time.Minute

// eager lets new nodes vote almost at once, because most tests do not concern the waiting period. The demo and the
// chaos test use the default.
const eager = "SKERRY_VOTE_AFTER=100ms"

// A cluster is several nodes, each on a host of its own.
type cluster struct {
	t     testing.TB
	net   *network
	bin   string
	env   []string // for every process; older versions would refuse an unknown flag
	nodes []*node
	disks bool // each node has its own disk
}

// A node is a member of a cluster. Its Server starts and stops its process.
type node struct {
	*skerry.Server
	*host
	disk *disk // nil if the node uses this machine's disk
	name string
}

// newCluster starts a node in each zone, and settles. The first node founds the cluster, and the others
// join with a token.
func newCluster(t testing.TB, zones ...string) *cluster {
	t.Helper()
	return newClusterIn(t, zones)
}

// newClusterWith is like newCluster for three nodes, with additional flags for each.
func newClusterWith(t testing.TB, args ...string) *cluster {
	t.Helper()
	return newClusterIn(t, []string{"a", "b", "c"}, args...)
}

func newClusterIn(t testing.TB, zones []string, args ...string) *cluster {
	t.Helper()
	return startCluster(t, false, zones, args...)
}

// newClusterOnDisks is like newCluster, but gives each node its own disk.
func newClusterOnDisks(t testing.TB, zones ...string) *cluster {
	t.Helper()
	return startCluster(t, true, zones)
}

func startCluster(t testing.TB, disks bool, zones []string, args ...string) *cluster {
	t.Helper()
	bin := skerry.New(t, skerry.Options{}).Options.Binary
	c := &cluster{t: t, net: newNetwork(t), bin: bin, env: []string{eager}, disks: disks}
	for _, zone := range zones {
		c.add(zone, args...)
	}
	c.settleNodes()
	return c
}

// settleNodes waits until all nodes are a settled cluster; see [skerry.Settled].
func (c *cluster) settleNodes() {
	c.t.Helper()
	var all []*skerry.Server
	for _, n := range c.nodes {
		all = append(all, n.Server)
	}
	c.eventually("the cluster settles", func() error { return skerry.Settled(all...) })
}

// allVote returns an error unless every node is a voter.
func (c *cluster) allVote() error {
	all := c.members(c.nodes[0])
	for _, m := range all {
		if !m.Voter {
			return fmt.Errorf("%s does not vote", m.Name)
		}
	}
	if len(all) != len(c.nodes) {
		return fmt.Errorf("there are %d members of %d", len(all), len(c.nodes))
	}
	return nil
}

// without returns all nodes except n.
func (c *cluster) without(n *node) []*node {
	return slices.DeleteFunc(slices.Clone(c.nodes), func(other *node) bool { return other == n })
}

// add starts one more node, on a host of its own.
func (c *cluster) add(zone string, args ...string) {
	c.t.Helper()
	number := len(c.nodes) + 1
	c.join(number, zone, c.net.host(number), args...)
}

// join starts a node on a host. The first one founds the cluster.
func (c *cluster) join(number int, zone string, at *host, args ...string) *node {
	c.t.Helper()
	args = append([]string{"--zone", zone}, args...)
	if len(c.nodes) > 0 {
		var token string
		c.eventually("a token", func() (err error) { // an election may be under way
			token, err = c.nodes[0].attempt("cluster", "token", "create", "-q")
			return err
		})
		args = append(args, "--join", c.nodes[0].URL, "--token", token)
	}
	n := c.prepare(number, at, args...)
	if len(c.nodes) > 0 {
		n.Password = c.nodes[0].Password // all nodes share the accounts
	}
	c.nodes = append(c.nodes, n)
	n.Restart()
	return n
}

// prepare returns a node that is not running yet, and is not in c.nodes.
func (c *cluster) prepare(number int, at *host, args ...string) *node {
	c.t.Helper()
	n := &node{host: at, name: fmt.Sprint("n", number)}
	o := skerry.Options{
		Binary: n.program(c.bin), Listen: n.ip() + ":5000", Dial: c.net.dial,
		Args: append([]string{"--node", n.name, "--name", n.ip()}, args...), Env: c.env,
	}
	if c.disks {
		n.disk = newDisk(c.t)
		o.Data = filepath.Join(n.disk.dir, "data")
		o.Args = append(o.Args, "--disk-soft", "80", "--disk-high", "90", "--disk-critical", "95")
	}
	n.Server = skerry.New(c.t, o)
	return n
}

// command runs a skerry command against the node, as root on its machine. It fails the test on an error.
func (n *node) command(args ...string) string {
	n.net.t.Helper()
	out, err := n.tryCommand(args...)
	if err != nil {
		n.net.t.Fatalf("skerry %s at %s: %v\n%s", strings.Join(args, " "), n.name, err, out)
	}
	return out
}

func (n *node) tryCommand(args ...string) (string, error) {
	args = append(args, "--data", n.Options.Data)
	out, err := exec.Command(n.Options.Binary, args...).CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

// attempt runs a skerry command with a timeout, against a node that may be unhealthy.
func (n *node) attempt(args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	out, err := exec.CommandContext(ctx, n.Options.Binary, append(args, "--data", n.Options.Data)...).Output()
	if exit := (*exec.ExitError)(nil); errors.As(err, &exit) {
		err = fmt.Errorf("%w: %s", err, exit.Stderr)
	}
	return strings.TrimSpace(string(out)), err
}

// A member is a node as the cluster sees it.
type member struct {
	Name   string `json:"name"`
	Zone   string `json:"zone"`
	Voter  bool   `json:"voter"`
	Leader bool   `json:"leader"`
	Behind uint64 `json:"behind"`
}

// members asks a node about the cluster.
func (c *cluster) members(n *node) (all []member) {
	c.t.Helper()
	out := n.command("cluster", "members", "-o", "json")
	if err := json.Unmarshal([]byte(out), &all); err != nil {
		c.t.Fatalf("%s: members: %v\n%s", n.name, err, out)
	}
	return all
}

// leader waits until the node at knows a leader, and returns that leader.
func (c *cluster) leader(at *node) *node {
	c.t.Helper()
	var found *node
	c.eventually("a leader", func() error {
		for _, m := range c.members(at) {
			for _, n := range c.nodes {
				if m.Leader && n.name == m.Name {
					found = n
					return nil
				}
			}
		}
		return fmt.Errorf("%s knows none", at.name)
	})
	return found
}

// cut drops all packets between a and b.
func (c *cluster) cut(a, b *node) {
	a.dropFrom(b.host)
	b.dropFrom(a.host)
}

// isolate cuts a node off from all other nodes, but not from clients.
func (c *cluster) isolate(n *node) {
	for _, other := range c.nodes {
		if other != n {
			c.cut(n, other)
		}
	}
}

// heal ends all cuts.
func (c *cluster) heal() {
	for _, n := range c.nodes {
		n.heal()
	}
}

// wipe deletes the data directory of a stopped node, as if its disk were replaced.
func (n *node) wipe() {
	n.net.t.Helper()
	if err := os.RemoveAll(filepath.Clean(n.Options.Data)); err != nil {
		n.net.t.Fatal(err)
	}
}

// eventually calls try until it succeeds. It fails the test after patience.
func (c *cluster) eventually(what string, try func() error) {
	c.t.Helper()
	await.Within(patience).Success(c.t, what, try)
}
