package node_test

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/sockets"
	"skerry.dev/skerry/test/faketime"
	"skerry.dev/skerry/test/rounds"
)

// The nodes of a month run for a few steps, and are then off for days. Heartbeats cost CPU also in fake time.
const (
	monthDays  = 30
	daySteps   = 2
	offDaysMax = 5
)

// TestThreeNodesKeepTheirInvariantsForAMonth changes images while random nodes are cut off or restart (ADR 306). A seed
// repeats the steps, but not the order of the goroutines.
func TestThreeNodesKeepTheirInvariantsForAMonth(t *testing.T) {
	t.Parallel()
	for seed := range rounds.Of[uint64](2, 12) {
		faketime.Run(t, fmt.Sprint("seed ", seed), func(t *testing.T) {
			m := newMonth(t, seed)
			for day := 0; day < monthDays; {
				for range daySteps {
					m.step(day)
					m.checkInvariants()
				}
				m.addRelease()
				days := 1 + m.random.IntN(offDaysMax)
				m.switchOff(days)
				day += days
			}
			m.checkJobs()
		})
	}
}

// A month is a cluster of three nodes, and a model of its tags.
type month struct {
	*restartableCluster
	random *rand.Rand
	nodes  [3]*appliance.Appliance
	wires  *wires
	events *receiver
	jobs   monthJobs

	pushes  int
	tags    map[string][]string // the contents that each tag may have; "" means that the tag is absent
	pushed  []string            // the subjects of the events for the acknowledged pushes
	deleted []string            // the contents whose deletion was acknowledged
}

func newMonth(t *testing.T, seed uint64) *month {
	m := &month{
		restartableCluster: &restartableCluster{t: t, stops: make([]func(), 3)},
		random:             rand.New(rand.NewPCG(seed, 0)),
		wires:              &wires{addresses: freeAddresses(t, 3), cutOff: -1},
		events:             newReceiver(t),
		tags:               map[string][]string{"a": {""}, "b": {""}, "c": {""}, "d": {""}},
	}
	unsettled(t) // the steps call settle, because it cannot know of a partition

	for i, at := range m.wires.addresses {
		cfg := m.next(at)
		cfg.Network, cfg.Election = wiredNetwork{faketime.Network(), m.wires, i}, 2*time.Second
		cfg.CollectFirst, cfg.RepairAfter = 10*time.Second, 10*time.Second
		if i == 0 {
			cfg.Backup = m.newBackupSetting()
		}
		m.cfgs = append(m.cfgs, cfg)
		m.switchOn(i)
		m.cfgs[i].Join, m.cfgs[i].Token = "", ""
	}
	m.recorded(m.wires.addresses)
	settle(t)

	m.client(0).applyWebhook(m.events, ", events: [Push, TagMoved]")
	m.configureJobs()
	return m
}

func (m *month) switchOn(i int) {
	m.nodes[i], m.stops[i] = openAndRun(m.t, m.cfgs[i])
}

// client returns a client of the local socket of a node, which costs no TLS handshake.
func (m *month) client(i int) *node {
	return &node{t: m.t, url: m.local(i).Base, over: m.local(i).HTTP}
}

// step makes some changes beside one random fault, and ends that fault.
func (m *month) step(day int) {
	victim, fault := m.random.IntN(3), []string{"no fault", "partition", "restart"}[m.random.IntN(3)]
	m.t.Logf("day %d: %s, n%d", day, fault, victim)
	other := (victim + 1 + m.random.IntN(2)) % 3

	switch fault {
	case "partition":
		m.wires.cut(victim)
		if m.change(victim) {
			m.t.Fatalf("I1: n%d has acknowledged a change without a quorum", victim)
		}
		m.changeAndRest(other)
		m.wires.cut(-1)
	case "restart":
		m.stops[victim]()
		m.changeAndRest(other)
		m.switchOn(victim)
	default:
		if !m.change(victim) {
			m.t.Fatalf("n%d of a settled cluster has refused a change", victim)
		}
		m.changeAndRest(other)
	}
	settle(m.t)
}

// changeAndRest makes a change at once, which an election may fail. Then it gives the background jobs some time.
func (m *month) changeAndRest(at int) {
	m.change(at)
	synctest.Sleep(time.Duration(m.random.IntN(20)) * time.Second)
}

// change moves a random tag to a new image, or deletes its image. It reports whether the node has acknowledged that.
// Otherwise the tag may have the old or the new value.
func (m *month) change(at int) (acknowledged bool) {
	n, tag := m.client(at), string(rune('a'+m.random.IntN(len(m.tags))))
	deletes, before := m.random.IntN(3) == 0, m.tags[tag]

	content := ""
	if deletes && len(before) == 1 && before[0] != "" {
		status, _ := n.do(http.MethodDelete, "/v2/team/app/manifests/"+digestOf(manifestOf([]byte(before[0]))), "", nil)
		if acknowledged = status == http.StatusAccepted; acknowledged {
			m.deleted = append(m.deleted, before[0])
		}
	} else {
		m.pushes++
		content = fmt.Sprint("image ", m.pushes)
		status, _ := n.putBlob("team/app", []byte(content))
		if status == http.StatusCreated {
			status, _ = n.do(http.MethodPut, "/v2/team/app/manifests/"+tag, manifestType, manifestOf([]byte(content)))
		}
		if acknowledged = status == http.StatusCreated; acknowledged {
			m.pushed = append(m.pushed, " team/app:"+tag)
		}
	}

	m.tags[tag] = append(before, content)
	if acknowledged {
		m.tags[tag] = []string{content}
	}
	return acknowledged
}

// checkInvariants compares each node of a settled cluster with the model, and with the other nodes.
func (m *month) checkInvariants() {
	sums := map[uint64]string{} // of the metadata, by the index of the log
	for i, a := range m.nodes {
		for _, tag := range slices.Sorted(maps.Keys(m.tags)) {
			m.checkTag(i, tag)
		}

		sum, index, err := a.Parts().Meta.Digest(m.t.Context())
		if other, known := sums[index]; err != nil || known && other != sum.String() {
			m.t.Fatalf("I10: n%d has the metadata %s at entry %d, and another node has %s (%v)", i, sum, index, other, err)
		}
		sums[index] = sum.String()

		for p, err := range a.Parts().Meta.Check(m.t.Context()) {
			m.t.Fatalf("n%d: %+v (%v)", i, p, err)
		}
	}
}

// checkTag checks I1 to I6 for a tag. The first answer decides an unacknowledged change, and the others must agree.
func (m *month) checkTag(at int, tag string) {
	n := m.client(at)
	status, manifest := n.do(http.MethodGet, "/v2/team/app/manifests/"+tag, "", nil)
	found := slices.IndexFunc(m.tags[tag], func(content string) bool {
		if content == "" {
			return status == http.StatusNotFound
		}
		return manifest == string(manifestOf([]byte(content)))
	})
	if found < 0 {
		m.t.Fatalf("n%d serves the tag %s with %d %s, want one of %q", at, tag, status, manifest, m.tags[tag])
	}

	content := m.tags[tag][found]
	m.tags[tag] = []string{content}
	if content != "" {
		n.pull([]byte(content))
	}
}

// switchOff stops all nodes for some days, and starts them again.
func (m *month) switchOff(days int) {
	m.jobs.stopSite()
	m.stopAll()
	synctest.Sleep(time.Duration(days) * 24 * time.Hour)

	var starting sync.WaitGroup
	for i := range m.nodes {
		starting.Go(func() { m.switchOn(i) })
	}
	starting.Wait()
	settle(m.t)
	m.switchOnSite()
}

// checkJobs checks that the background jobs have done their work, and then runs skerry check on each disk.
func (m *month) checkJobs() {
	for range 3 { // a deleted image and then its blob each need a collection after a grace
		synctest.Sleep(2 * m.cfgs[0].CollectFirst)
		m.switchOff(2)
	}
	m.checkInvariants()
	m.checkScheduledJobs()

	if len(m.deleted) == 0 {
		m.t.Error("the month has deleted no image")
	}
	for _, content := range m.deleted {
		for _, cfg := range m.cfgs {
			if _, err := os.Stat(blobFile(cfg.Data, []byte(content))); err == nil {
				m.t.Errorf("%s still has the blob of the deleted %s", cfg.Node, content)
			}
		}
	}

	missing := slices.Clone(m.pushed)
	for _, event := range m.events.events(m.t) {
		if len(missing) > 0 && strings.HasSuffix(event, missing[0]) {
			missing = missing[1:]
		}
	}
	if len(missing) > 0 {
		m.t.Errorf("the webhook lacks %d of %d events, first %s", len(missing), len(m.pushed), missing[0])
	}

	m.stopAll()
	for _, cfg := range m.cfgs {
		checkClean(m.t, cfg.Data)
	}
}

// wires are the connections between the nodes of a month. They can cut one node off from the others.
type wires struct {
	addresses []string // of the nodes

	mu     sync.Mutex // guards the fields below
	cutOff int        // the index of a node, or -1
	open   [3][]net.Conn
}

// cut closes the connections of a node to other nodes, and lets new ones time out. -1 ends the partition.
func (w *wires) cut(node int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.cutOff = node
	if node < 0 {
		return
	}
	for _, c := range w.open[node] {
		_ = c.Close() // most are closed already
	}
	w.open[node] = nil
}

// A wiredNetwork is the network of one node of a month.
type wiredNetwork struct {
	sockets.Network
	wires *wires
	self  int
}

// Dial implements [sockets.Network].
func (n wiredNetwork) Dial(ctx context.Context, d *net.Dialer, network, address string) (net.Conn, error) {
	w := n.wires
	peer := slices.Index(w.addresses, address)
	if peer < 0 || peer == n.self {
		return n.Network.Dial(ctx, d, network, address)
	}

	w.mu.Lock()
	if w.cutOff == n.self || w.cutOff == peer {
		w.mu.Unlock()
		<-ctx.Done()
		return nil, &net.OpError{Op: "dial", Net: network, Err: ctx.Err()}
	}
	defer w.mu.Unlock()

	c, err := n.Network.Dial(ctx, d, network, address)
	if err == nil {
		w.open[n.self], w.open[peer] = append(w.open[n.self], c), append(w.open[peer], c)
	}
	return c, err
}
