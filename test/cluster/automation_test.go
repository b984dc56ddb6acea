//go:build cluster

package cluster

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"skerry.dev/skerry/test/kubelet/machine"
	"skerry.dev/skerry/test/skerry"
)

const virtualIP = "10.99.0.100"

// A playbook runs the examples of automation.md.
type playbook struct {
	*cluster
	dir string // stands for /etc/skerry, and is the working directory
}

func TestTheManualsAutomationGivesThreeNodesOneAddress(t *testing.T) {
	t.Parallel()
	p := playbook{&cluster{t: t, net: newNetwork(t), bin: skerry.Binary(t), env: []string{eager}}, t.TempDir()}
	p.setUp()
	writeFile(t, filepath.Join(p.dir, "registry", "quay.yaml"), []byte(p.example("kind: Upstream")))
	for _, want := range []string{"true", "false"} {
		if changed := p.run(p.example("skerry apply")); changed != want {
			t.Errorf("changed = %s, want %s", changed, want)
		}
	}
	client := skerry.New(t, skerry.Options{Dial: p.net.dial})
	client.User, client.Password = "ci", p.run(p.example("skerry token create"))
	p.run("skerry role grant registry-editor --token ci --on team")
	client.CA = filepath.Join(p.nodes[0].Options.Data, "trust", "ca.crt")
	push := func() error {
		client.Connect("https://" + virtualIP + ":5000") // drops the connections to the previous node
		return client.Push("team/app", "v1", []byte("layer"))
	}
	for _, n := range p.nodes {
		p.startKeepalived(n)
	}
	p.eventually("a push", push)

	cutOff := p.awaitHolder(p.nodes)
	for _, n := range p.without(cutOff) {
		n.closePort(cutOff.host)
		cutOff.closePort(n.host)
	}
	p.awaitHolder(p.without(cutOff))
	p.eventually("a push while a node is cut off", push)
	p.heal()
	p.checkWithClosedPort()

	first := p.awaitHolder(p.nodes)
	first.Kill()
	second := p.awaitHolder(p.without(first))
	p.eventually("a push after a failure", push)

	second.Kill()
	p.nodes = p.without(first)
	p.awaitHolder(p.without(second))
	p.eventually("a manifest without a quorum", func() error {
		client.Connect(client.URL)
		status, _, _, err := client.TryDo(http.MethodGet, "/v2/team/app/manifests/v1", nil, nil)
		if err == nil && status != http.StatusOK {
			return fmt.Errorf("status %d", status)
		}
		return err
	})
}

// example returns the block of the page that contains text, with the addresses and paths of the test.
func (p playbook) example(text string) string {
	block := machine.Manual(p.t, "automation.md", text)
	return strings.NewReplacer("192.0.2.", "10.99.0.", "/etc/skerry", p.dir).Replace(block) + "\n"
}

func (p playbook) setUp() {
	settings := filepath.Join(p.dir, "skerry.yaml")
	for number := 1; number <= 3; number++ {
		n := p.prepare(number, p.net.host(number))
		n.Options.Listen, n.Options.Args = ":5000", []string{"--node", n.name, "--config", settings}
		p.nodes = append(p.nodes, n)
	}
	writeFile(p.t, settings, []byte(p.example("peers:")))
	p.run("umask 027; skerry cluster secret > cluster-secret; skerry config validate --config skerry.yaml")
	for _, n := range p.nodes {
		if err := n.Launch(); err != nil {
			p.t.Fatal(err)
		}
	}
	p.awaitReady()
}

// checkWithClosedPort closes the port of a node, which can still poll the others. The check must fail on each node.
func (p playbook) checkWithClosedPort() {
	p.awaitReady()
	cutOff := p.without(p.leader(p.nodes[0]))[0]
	cutOff.Kill()
	for _, n := range p.without(cutOff) {
		cutOff.closePort(n.host)
	}
	if err := cutOff.Launch(); err != nil {
		p.t.Fatal(err)
	}
	p.statusHas(cutOff, "cut off")

	for _, n := range p.nodes {
		out := p.run("export SKERRY_DATA=" + n.Options.Data + "\n! " + p.example("skerry cluster members"))
		if out != "false" {
			p.t.Errorf("the check on %s prints %q", n.name, out)
		}
	}
	if table := cutOff.command("cluster", "members"); strings.Count(table, " active ") == len(p.nodes) {
		p.t.Errorf("the node that is cut off lists:\n%s", table)
	}
	p.heal()
	p.awaitReady()
}

func (p playbook) awaitReady() {
	p.eventually("three ready voters", func() error {
		_, err := p.try(p.example("skerry cluster members"))
		return err
	})
}

// try runs a script on the first node.
func (p playbook) try(script string) (string, error) {
	n := p.nodes[0]
	cmd := exec.CommandContext(p.t.Context(), "ip", "netns", "exec", n.host.name(), "sh", "-ec", script)
	cmd.Dir = p.dir
	cmd.Env = append(os.Environ(), "SKERRY_DATA="+n.Options.Data, "PATH="+filepath.Dir(p.bin)+":"+os.Getenv("PATH"))
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s%s", script, err, out, &stderr)
	}
	return strings.TrimSpace(string(out)), nil
}

func (p playbook) run(script string) string {
	p.t.Helper()
	out, err := p.try(script)
	if err != nil {
		p.t.Fatal(err)
	}
	return out
}

func (p playbook) startKeepalived(n *node) {
	dir := p.t.TempDir()
	writeFile(p.t, dir+"/keepalived.conf", []byte(p.example("vrrp_instance")))
	cmd := exec.CommandContext(p.t.Context(), n.program("/usr/sbin/keepalived"), "--dont-fork", "--log-console",
		"--no-syslog", "--vrrp", "--use-file", dir+"/keepalived.conf", "--pid", dir+"/pid", "--vrrp_pid", dir+"/vrrp-pid")
	var log bytes.Buffer
	cmd.Stdout, cmd.Stderr = &log, &log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM}
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = patience
	if err := cmd.Start(); err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(func() {
		_ = cmd.Wait() // the end of the test has stopped it
		p.t.Logf("keepalived of %s:\n%s", n.name, &log)
	})
}

// awaitHolder waits until exactly one of the nodes has the virtual address, and returns that node.
func (p playbook) awaitHolder(nodes []*node) *node {
	p.t.Helper()
	var holders []*node
	p.eventually("one node has the address", func() error {
		holders = nil
		for _, n := range nodes {
			if p.run("ip -n "+n.host.name()+" address show to "+virtualIP) != "" {
				holders = append(holders, n)
			}
		}
		if len(holders) != 1 {
			return fmt.Errorf("%d nodes have it", len(holders))
		}
		return nil
	})
	return holders[0]
}
