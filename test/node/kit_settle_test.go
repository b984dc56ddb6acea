package node_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/status"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/test/await"
	"skerry.dev/skerry/test/faketime"
)

// objectsPause is the longest time between a change of an object and its effect on a node that has applied the change.
const objectsPause = 100 * time.Millisecond

// A nodeSet has the nodes of one test that may be members of clusters.
type nodeSet struct {
	running   sync.Map    // the keys are *appliance.Appliance
	unsettled atomic.Bool // see unsettled
	settling  wait.Mutex  // held during settle, because only one goroutine may call synctest.Wait
}

// nodeSets has the *nodeSet of each running *testing.T.
var nodeSets sync.Map

func nodesOf(t *testing.T) *nodeSet {
	set, known := nodeSets.LoadOrStore(t, new(nodeSet))
	if !known {
		t.Cleanup(func() { nodeSets.Delete(t) })
	}
	return set.(*nodeSet)
}

// runOpen runs an open node until stop, which returns the errors of Run and Close. Neither function settles.
func runOpen(t *testing.T, a *appliance.Appliance) (stop func() error) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(t.Context()))
	set, ended := nodesOf(t), make(chan struct{})
	set.running.Store(a, true)
	var err error
	go func() { // ends with stop
		defer close(ended)
		err = a.Run(ctx)
		set.running.Delete(a)
		err = errors.Join(err, a.Close())
	}()
	return func() error {
		cancel()
		<-ended
		return err
	}
}

// runToEnd runs an open node until the end of the test, and settles. The node must end without an error.
func runToEnd(t *testing.T, a *appliance.Appliance) {
	stop := runOpen(t, a)
	atEnd(t, func() {
		if err := stop(); err != nil {
			t.Error(err)
		}
	})
	afterChange(t)
}

// unsettled lets the starts, stops and joins of a test return at once, until end is called. A test needs that if it
// examines the moment after such a step, or a cluster that cannot settle.
func unsettled(t *testing.T) (end func()) {
	set := nodesOf(t)
	before := set.unsettled.Swap(true)
	return func() { set.unsettled.Store(before) }
}

// afterChange ends each start, stop and join.
func afterChange(t *testing.T) {
	t.Helper()
	if t.Context().Err() == nil && !nodesOf(t).unsettled.Load() {
		settle(t)
	}
}

// settle is the barrier (ADR 304). It returns when each cluster of the test that has a quorum is settled: its running
// nodes follow one leader, reach each other, have applied the same entries, and have counted the replicas. In fake
// time, the objects are also in force everywhere, and all jobs wait, so their first scans are done.
func settle(t *testing.T) {
	t.Helper()
	set := nodesOf(t)
	set.settling.Lock()
	defer set.settling.Unlock()

	poller := await.Within(time.Minute)
	poller.Success(t, "the nodes settle", set.check)
	if faketime.Active() && len(set.clusters()) > 0 {
		synctest.Sleep(objectsPause)
		poller.Success(t, "the nodes stay settled", set.check)
	}
}

// clusters returns the running members of each cluster, by its ID. Single nodes are left out.
func (s *nodeSet) clusters() map[string][]*status.Parts {
	all := map[string][]*status.Parts{}
	for a := range s.running.Range {
		p := a.(*appliance.Appliance).Parts()
		if len(p.Cluster.Node.Members()) > 1 && !p.Cluster.Removed() {
			all[p.Cluster.ID()] = append(all[p.Cluster.ID()], p)
		}
	}
	return all
}

// check returns an error if a cluster has a quorum, and is not settled.
func (s *nodeSet) check() error {
	faketime.Wait()
	var errs []error
	for _, nodes := range s.clusters() {
		if hasQuorum(nodes) {
			errs = append(errs, checkSettled(nodes))
		}
	}
	return errors.Join(errs...)
}

// hasQuorum reports whether more than half of the voters are among the nodes.
func hasQuorum(nodes []*status.Parts) bool {
	voters, running := 0, 0
	for _, m := range nodes[0].Cluster.Node.Members() {
		if !m.Voter {
			continue
		}
		voters++
		if slices.ContainsFunc(nodes, func(p *status.Parts) bool { return p.Cluster.Server == m.ID }) {
			running++
		}
	}
	return 2*running > voters
}

// checkSettled returns an error unless the running nodes of a cluster are settled.
func checkSettled(nodes []*status.Parts) error {
	at := slices.IndexFunc(nodes, func(p *status.Parts) bool { return p.Cluster.Leading() })
	if at < 0 {
		return errors.New("no node leads")
	}

	leader := nodes[at].Cluster.Node.Status()
	for _, p := range nodes {
		name, s := p.Settings.Node, p.Cluster.Node.Status()
		switch {
		case s.Leader != leader.NodeID:
			return fmt.Errorf("%s follows %q, want %s", name, s.Leader, leader.NodeID)
		case s.AppliedIndex != leader.AppliedIndex:
			return fmt.Errorf("%s has applied entry %d, want %d", name, s.AppliedIndex, leader.AppliedIndex)
		case p.Storage.Copies != nil && p.Storage.Copies.Uncounted():
			return fmt.Errorf("%s has not counted the replicas", name)
		}
		for _, other := range nodes {
			if other != p && !p.Cluster.Reachable(other.Cluster.Self()) {
				return fmt.Errorf("%s does not reach %s", name, other.Settings.Node)
			}
		}
	}
	return nil
}
