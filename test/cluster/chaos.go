//go:build cluster

package cluster

import (
	"encoding/json"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

// A target is a node from the view of a client.
type target struct{ name, url, data string }

// A chaosRun is a cluster that serves clients while faults are injected. Only the test's own goroutine may call its
// methods. The fields that workers use are safe for concurrent use.
type chaosRun struct {
	*cluster
	history

	t        *testing.T
	rand     *rand.Rand
	long     bool // the grace is long, so no acknowledged blob is collected
	password string
	patience time.Duration // the timeout of client requests
	writes   writeRecord
	targets  atomic.Pointer[[]target]
	epoch    atomic.Int64 // selects the tags that workers currently use
	asked    atomic.Int64 // the number of requests
	room     atomic.Int64 // limits the images, so that filling new disks does not take most of the run
	next     int          // the number of the next node
	logs     string       // the directory for the logs of the nodes
	down     map[*node]bool
	flags    []string // additional flags for each node
}

// The number of images is limited to roomFirst at the start. The limit grows by roomMore after each fault.
const (
	roomFirst = 500
	roomMore  = 10
)

// newChaosRun starts a cluster in which all nodes run the given release, with additional flags.
func newChaosRun(t *testing.T, of release, nodes int, seed uint64, flags ...string) *chaosRun {
	t.Helper()
	x := &chaosRun{
		t: t, rand: rand.New(rand.NewPCG(seed, 1)), patience: 10 * time.Second, next: nodes + 1, down: map[*node]bool{},
		flags: flags,
	}
	x.room.Store(roomFirst)
	x.long = x.rand.IntN(2) == 0
	x.logs = os.Getenv("CHAOS_LOGS")
	if x.logs == "" {
		x.logs = t.TempDir()
	} else if err := os.MkdirAll(x.logs, 0o700); err != nil {
		t.Fatal(err)
	}
	x.cluster = &cluster{t: t, net: newNetwork(t), disks: true, bin: of.path}
	for i := range nodes {
		x.join(i+1, zone(i), x.net.host(i+1), x.args()...)
	}
	x.eventually("all nodes vote", x.allVote)
	x.password = x.nodes[0].Password
	x.publishTargets()
	t.Cleanup(func() {
		for _, n := range x.nodes {
			if !x.down[n] {
				x.read(n)
			}
		}
	})
	return x
}

func zone(i int) string { return string(rune('a' + i%3)) }

// args returns the flags for a node. Unless long is set, they make the grace so short that deleted content is
// collected.
func (x *chaosRun) args() []string {
	if x.long {
		return x.flags
	}
	return append([]string{"--grace", "2s"}, x.flags...)
}

// publishTargets publishes the current nodes to the workers.
func (x *chaosRun) publishTargets() {
	var all []target
	for _, n := range x.nodes {
		all = append(all, target{n.name, n.URL, n.Options.Data})
	}
	x.targets.Store(&all)
}

// startWorkers starts workers. The returned function stops them, and waits until they have ended.
func (x *chaosRun) startWorkers(workers int, seed uint64) (stop func()) {
	quit := make(chan struct{})
	var group sync.WaitGroup
	for i := range workers {
		w := x.worker(i, seed)
		group.Go(func() { w.run(quit) })
	}
	return func() {
		close(quit)
		group.Wait()
	}
}

func (x *chaosRun) worker(number int, seed uint64) *worker {
	r := rand.New(rand.NewPCG(seed, uint64(100+number)))
	return &worker{chaosRun: x, number: number, rand: r, client: x.nodes[0].Client()}
}

// killNode kills a node. It complains if the process has already exited by itself.
func (x *chaosRun) killNode(n *node) {
	if x.down[n] {
		return
	}
	x.checkRunning(n)
	n.Kill()
	x.down[n] = true
	x.read(n)
}

// checkRunning complains if the process of a node has exited by itself.
func (x *chaosRun) checkRunning(n *node) {
	select {
	case <-n.Done():
		x.writes.addViolation("%s ended by itself", n.name)
	default:
	}
}

// restartIfExited restarts a node if it has exited by itself. It is for faults after which a node may exit.
func (x *chaosRun) restartIfExited(n *node) {
	select {
	case <-n.Done():
		x.t.Logf("%s ended by itself", n.name)
		x.down[n] = true
		x.read(n)
		x.startNodes(n)
	default:
	}
}

// bad matches the text that no log may contain.
var bad = regexp.MustCompile(`(?m)^(panic|fatal error|WARNING: DATA RACE)|level=ERROR.*panic`)

// read checks and saves the log of a process that has ended.
func (x *chaosRun) read(n *node) {
	log := n.Log()
	if at := bad.FindStringIndex(log); at != nil {
		x.writes.addViolation("%s logs: %.2000s", n.name, log[at[0]:])
	}
	f, err := os.OpenFile(filepath.Join(x.logs, n.name+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		x.t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.WriteString(log); err != nil {
		x.t.Fatal(err)
	}
}

// startNodes starts the nodes that are down. It starts them in parallel, because one node may wait for the others.
func (x *chaosRun) startNodes(nodes ...*node) {
	x.t.Helper()
	errs := make([]error, len(nodes))
	var group sync.WaitGroup
	for i, n := range nodes {
		if x.down[n] {
			group.Go(func() { errs[i] = n.TryRestart() })
		}
	}
	group.Wait()
	for i, n := range nodes {
		if errs[i] != nil {
			x.t.Fatalf("start %s again: %v", n.name, errs[i])
		}
		delete(x.down, n)
	}
}

// randomNode returns a random node.
func (x *chaosRun) randomNode() *node { return x.nodes[x.rand.IntN(len(x.nodes))] }

// findLeader returns the leader, according to the first node that knows one. If no node does, it returns a random node.
func (x *chaosRun) findLeader() *node {
	for _, at := range x.nodes {
		out, err := at.attempt("cluster", "members", "-o", "json")
		var all []member
		if err != nil || json.Unmarshal([]byte(out), &all) != nil {
			continue
		}
		for _, m := range all {
			for _, n := range x.nodes {
				if m.Leader && n.name == m.Name {
					return n
				}
			}
		}
	}
	return x.randomNode()
}

// signal sends a signal to a node's process.
func (x *chaosRun) signal(n *node, s syscall.Signal) {
	if err := syscall.Kill(n.PID(), s); err != nil {
		x.t.Fatalf("signal %s: %v", n.name, err)
	}
}

// wait sleeps for a random time between least and most milliseconds.
func (x *chaosRun) wait(least, most int) {
	<-time.After(time.Duration(least+x.rand.IntN(most-least)) * time.Millisecond)
}
