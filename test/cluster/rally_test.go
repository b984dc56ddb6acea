//go:build cluster

package cluster

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"skerry.dev/skerry/test/skerry"
)

// newEqual prepares nodes that have the same configuration, and does not start them.
func newEqual(t *testing.T, nodes int, args ...string) *cluster {
	t.Helper()
	c := &cluster{t: t, net: newNetwork(t), bin: skerry.New(t, skerry.Options{}).Options.Binary, env: []string{eager}}
	out, err := exec.Command(c.bin, "cluster", "secret").Output()
	if err != nil {
		t.Fatal(err)
	}
	args = append([]string{"--cluster-secret", strings.TrimSpace(string(out))}, args...)
	for i := range nodes {
		c.nodes = append(c.nodes, c.prepare(i+1, c.net.host(i+1), args...))
	}
	return c
}

// startAll starts all nodes at once, and reads the password that the founder has created.
func (c *cluster) startAll() {
	c.t.Helper()
	started := make(chan error, len(c.nodes))
	for _, n := range c.nodes {
		n.Password = "the founder's"
		go func() { started <- n.TryRestart() }() // ends within Options.Ready
	}
	for range c.nodes {
		if err := <-started; err != nil {
			c.t.Error(err)
		}
	}
	var founders []*node
	for _, n := range c.nodes {
		if n.Password != "the founder's" {
			founders = append(founders, n)
		}
	}
	if len(founders) != 1 || c.t.Failed() {
		c.t.Fatalf("%d nodes founded a cluster", len(founders))
	}
	for _, n := range c.nodes {
		n.Password = founders[0].Password
	}
}

// names gives each host an /etc/hosts with the content file.
func (n *network) names(file string) {
	n.t.Helper()
	for number := 1; number < 10; number++ {
		dir := filepath.Join("/etc/netns", (&host{n, number}).name())
		if err := os.MkdirAll(dir, 0o755); err != nil { //nolint:gosec // as /etc is
			n.t.Fatal(err)
		}
		n.t.Cleanup(func() { _ = os.RemoveAll(dir) })
		if err := os.WriteFile(filepath.Join(dir, "hosts"), []byte(file), 0o644); err != nil { //nolint:gosec // the same
			n.t.Fatal(err)
		}
	}
}

// A waiting is a node that is running, but does not serve yet.
type waiting struct {
	*node
	cmd *exec.Cmd
	log string
}

// begin starts a node that is not expected to serve soon.
func (n *node) begin(args ...string) *waiting {
	n.net.t.Helper()
	w := &waiting{node: n, log: filepath.Join(n.net.t.TempDir(), "log")}
	file, err := os.Create(w.log)
	if err != nil {
		n.net.t.Fatal(err)
	}
	defer func() { _ = file.Close() }() // the process has its own descriptor
	all := append([]string{"serve", "--data", n.Options.Data, "--listen", n.ip() + ":5000"}, n.Options.Args...)
	w.cmd = exec.Command(n.Options.Binary, append(all, args...)...)
	w.cmd.Env = append(os.Environ(), n.Options.Env...)
	w.cmd.Stdout, w.cmd.Stderr = file, file
	if err := w.cmd.Start(); err != nil {
		n.net.t.Fatal(err)
	}
	n.net.t.Cleanup(w.end)
	return w
}

func (w *waiting) end() {
	_ = w.cmd.Process.Kill() // fails if the process has already ended
	_ = w.cmd.Wait()
}

// says waits until the node's log has a line with all the words.
func (c *cluster) says(w *waiting, words ...string) {
	c.t.Helper()
	c.eventually(fmt.Sprintf("%s says %q", w.name, words), func() error {
		b, err := os.ReadFile(w.log)
		if err != nil {
			return err
		}
	lines:
		for line := range strings.SplitSeq(string(b), "\n") {
			for _, word := range words {
				if !strings.Contains(line, word) {
					continue lines
				}
			}
			return nil
		}
		return errors.New(string(b))
	})
}

// empty fails the test if a node has metadata.
func (c *cluster) empty(n *node) {
	c.t.Helper()
	if _, err := os.Stat(filepath.Join(n.Options.Data, "meta")); err == nil {
		c.t.Errorf("%s founded a cluster", n.name)
	}
}

// TestEqualNodesBecomeOneCluster starts three nodes at once that know only one DNS name for all of them. Later it
// starts a fourth node with the same configuration.
func TestEqualNodesBecomeOneCluster(t *testing.T) {
	t.Parallel()
	c := newEqual(t, 4, "--peers", "registry.example:5000", "--expect", "3")
	hosts := "127.0.0.1 localhost\n"
	for i := range 3 {
		hosts += fmt.Sprintf("10.99.0.%d registry.example\n", i+1)
	}
	c.net.names(hosts)
	late := c.nodes[3]
	c.nodes = c.nodes[:3]
	c.startAll()
	img := c.nodes[0].push("team/app", "v1")
	for _, n := range c.nodes {
		n.wantPull("team/app", "v1", img)
	}

	stranger := late.begin("--cluster-secret", strings.Repeat("another1", 4))
	c.says(stranger, "waiting for a cluster", "10.99.0.1:5000", "cluster secret wrong")
	stranger.end()
	c.empty(late)
	late.Password = c.nodes[0].Password
	late.Restart()
	c.nodes = append(c.nodes, late)
	late.wantPull("team/app", "v1", img)
	if all := c.members(late); len(all) != 4 {
		t.Errorf("there are members %+v", all)
	}
}

// TestNobodyFoundsWhileOneIsMissing starts one node late, and then destroys the disk of the founder.
func TestNobodyFoundsWhileOneIsMissing(t *testing.T) {
	t.Parallel()
	c := newEqual(t, 3, "--peers", "10.99.0.1:5000", "--peers", "10.99.0.2:5000", "--peers", "10.99.0.3:5000")
	first, second, third := c.nodes[0], c.nodes[1], c.nodes[2]
	a, b := first.begin(), second.begin()
	for _, w := range []*waiting{a, b} {
		c.says(w, "waiting for a cluster", "10.99.0.3:5000: connect")
		c.empty(w.node)
	}
	a.end()
	c.says(b, "waiting for a cluster", "10.99.0.1:5000: connect", "10.99.0.3:5000: connect")
	b.end()
	c.startAll()
	c.eventually("all nodes vote", c.allVote)
	img := second.push("team/app", "v1")

	if _, err := os.Stat(filepath.Join(first.Options.Data, "admin-password")); err != nil {
		t.Fatalf("%s is not the founder: %v", first.name, err)
	}
	first.Kill()
	first.wipe()
	again := first.begin("--listen", ":5000") // the node must find its own address in --peers
	c.says(again, "waiting for a cluster", "skerry cluster remove")
	c.empty(first)
	c.eventually("it is removed", func() error {
		_, err := second.attempt("cluster", "remove", "--force", first.name)
		return err
	})
	c.nodes = []*node{third, second, first} // allVote asks the first node in the list
	c.eventually("all nodes vote", c.allVote)
	first.wantPull("team/app", "v1", img)
	if status, _, _ := first.Do(http.MethodGet, "/v2/", nil, nil); status != http.StatusOK {
		t.Errorf("the accounts of the cluster are not those of %s: %d", first.name, status)
	}
}
