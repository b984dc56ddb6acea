//go:build cluster

package cluster

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"sync/atomic"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// networks numbers the networks of this process.
//
//nolint:gochecknoglobals // names of namespaces are the machine's, as a counter of the process must be
var networks atomic.Int32

// A network is a hub namespace with a bridge, and one namespace for each host. Host N has the address 10.99.0.N.
// Clients connect from the hub.
type network struct {
	t   testing.TB
	hub string
}

// newNetwork makes the hub. The network ends with the test.
func newNetwork(t testing.TB) *network {
	t.Helper()
	if os.Getuid() != 0 {
		t.Fatal("want root, to make network namespaces: sudo make cluster")
	}
	n := &network{t, fmt.Sprintf("skerry-%d-%d", os.Getpid(), networks.Add(1))}
	n.namespace(n.hub)
	n.ip("-n", n.hub, "link", "add", "bridge", "type", "bridge")
	n.ip("-n", n.hub, "link", "set", "bridge", "up")
	n.ip("-n", n.hub, "addr", "add", "10.99.0.254/24", "dev", "bridge")
	return n
}

// namespace makes a namespace with a loopback interface.
func (n *network) namespace(name string) {
	n.t.Helper()
	n.ip("netns", "add", name)
	n.t.Cleanup(func() { n.ip("netns", "del", name) })
	n.ip("-n", name, "link", "set", "lo", "up")
}

func (n *network) ip(args ...string) {
	n.t.Helper()
	if out, err := exec.Command("ip", args...).CombinedOutput(); err != nil {
		n.t.Fatalf("ip %v: %v\n%s", args, err, out)
	}
}

// A host is the network namespace of one node.
type host struct {
	net    *network
	number int
}

// host creates a host that is connected to all others.
func (n *network) host(number int) *host {
	n.t.Helper()
	h := &host{n, number}
	n.namespace(h.name())
	port := fmt.Sprint("port", number)
	n.ip("-n", n.hub, "link", "add", port, "type", "veth", "peer", "name", "eth0", "netns", h.name())
	n.ip("-n", n.hub, "link", "set", port, "master", "bridge", "up")
	n.ip("-n", h.name(), "addr", "add", h.ip()+"/24", "dev", "eth0")
	n.ip("-n", h.name(), "link", "set", "eth0", "up")
	return h
}

func (h *host) name() string { return fmt.Sprint(h.net.hub, "-", h.number) }
func (h *host) ip() string   { return fmt.Sprint("10.99.0.", h.number) }

// program returns a script that executes the program at path in the host's namespace, with the same process ID.
func (h *host) program(path string) string {
	h.net.t.Helper()
	file := filepath.Join(h.net.t.TempDir(), "at-"+h.name())
	script := fmt.Sprintf("#!/bin/sh\nexec ip netns exec %s %s \"$@\"\n", h.name(), path)
	// Block forks during the write. A child of another test would inherit the open file, and running it would then fail
	// with ETXTBSY.
	syscall.ForkLock.RLock()
	err := os.WriteFile(file, []byte(script), 0o700) //nolint:gosec // it is run
	syscall.ForkLock.RUnlock()
	if err != nil {
		h.net.t.Fatal(err)
	}
	return file
}

// dropFrom drops the packets that from sends to h. acceptFrom undoes that.
func (h *host) dropFrom(from *host)   { h.rule("-A", from) }
func (h *host) acceptFrom(from *host) { h.rule("-D", from) }

func (h *host) rule(do string, from *host) {
	h.net.t.Helper()
	h.net.ip("netns", "exec", h.name(), "iptables", "-w", do, "INPUT", "-s", from.ip(), "-j", "DROP")
}

// closePort drops the connections of from to port 5000 of h, until heal is called. h can still connect to from.
func (h *host) closePort(from *host) {
	h.net.t.Helper()
	h.net.ip("netns", "exec", h.name(), "iptables", "-w", "-A", "INPUT", "-s", from.ip(),
		"-p", "tcp", "--dport", "5000", "-j", "DROP")
}

// heal lets all packets reach h again.
func (h *host) heal() {
	h.net.t.Helper()
	h.net.ip("netns", "exec", h.name(), "iptables", "-w", "-F", "INPUT")
}

// lossy drops a percentage of the packets to h, until heal is called.
func (h *host) lossy(percent int) {
	h.net.t.Helper()
	h.net.ip("netns", "exec", h.name(), "iptables", "-w", "-A", "INPUT", "-i", "eth0",
		"-m", "statistic", "--mode", "random", "--probability", fmt.Sprintf("%.2f", float64(percent)/100), "-j", "DROP")
}

// dial connects from the hub, like a client. A socket stays in the namespace in which it was created.
func (n *network) dial(ctx context.Context, network, address string) (conn net.Conn, err error) {
	err = inside(n.hub, func() (err error) {
		// The address must be a single IP. With several, net would dial in other goroutines, outside the namespace.
		conn, err = new(net.Dialer).DialContext(ctx, network, address)
		return err
	})
	return conn, err
}

// inside calls do on a thread that is in the named network namespace.
func inside(name string, do func() error) error {
	there, err := os.Open(filepath.Join("/run/netns", name))
	if err != nil {
		return err
	}
	defer func() { _ = there.Close() }()
	// The thread must return to its namespace instead of exiting, because its exit would kill the processes that it has
	// started (Pdeathsig).
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	home, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return err
	}
	defer func() { _ = home.Close() }()
	if err := unix.Setns(int(there.Fd()), unix.CLONE_NEWNET); err != nil {
		return fmt.Errorf("enter namespace %s: %w", name, err)
	}
	err = do()
	if back := unix.Setns(int(home.Fd()), unix.CLONE_NEWNET); back != nil {
		panic(fmt.Sprintf("a thread is lost in namespace %s: %v", name, back))
	}
	return err
}
