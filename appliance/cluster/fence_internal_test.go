package cluster

import (
	"errors"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/cluster/peer"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/kube"
	"skerry.dev/skerry/meta"
)

// record adds a node to the metadata.
func (s *site) record(server string) {
	s.t.Helper()
	_, err := s.Meta.PutNode(s.t.Context(), meta.Node{Server: server, Name: server, Level: meta.Level}, "")
	s.must(err)
}

// expel removes a node from the metadata.
func (s *site) expel(server string) {
	s.t.Helper()
	n, err := s.db.Node(server)
	s.must(err)
	s.must(s.Meta.SetNodeState(s.t.Context(), n.ID, meta.NodeGone, ""))
}

func (s *site) wantFence(when string, want error) {
	s.t.Helper()
	if err := s.Fenced(); !errors.Is(err, want) {
		s.t.Errorf("%s: Fenced returns %v, want %v", when, err, want)
	}
}

func TestARemovedPodGetsNoClients(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.record("b")
	c := &Cluster{Config: s.Config, db: s.db, Server: s.Server}
	c.Kube, c.Settings.Peers.SecretName = new(kube.Cluster), "skerry-cluster"
	if r := c.checkSplit(peer.Hello{}, nil); r.yields != nil {
		t.Errorf("a member yields: %v", r.yields)
	}
	c.noteRemoval(t.Context(), "b")
	yields, text := c.checkSplit(peer.Hello{}, nil).yields, c.RemovalProblems()[0].Text
	if !errors.Is(yields, ErrNotMember) || !strings.Contains(text, "pvc data-skerry-0") {
		t.Errorf("a removed pod: %v, %q; want a refusal, and the commands for a new volume", yields, text)
	}
}

func TestOnlyAMemberOrTheLogCanReportARemoval(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.record("b")
	s.record("c")
	s.noteRemoval(t.Context(), "b")
	s.wantFence("after the report", ErrNotMember)
	s.expel("b")
	s.wantFence("after the removal of its sender", nil)
	s.expel(s.Server)
	s.wantFence("after the log entry", ErrNotMember)
}

func TestACorruptRecordOfARemovalCountsUntilARecovery(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.record("b")
	s.must(s.Dir.Write(datadir.Removed, "earlier."+strings.Repeat("a", 26)+"\nb\n"))
	s.loadRemoval()
	s.wantFence("with the file of another node", nil)
	s.must(s.Dir.Write(datadir.Removed, "\x00\x00"))
	s.loadRemoval()
	s.wantFence("with a corrupt file", ErrNotMember)
	s.expel("b")
	s.forgetRemoval(t.Context())
	s.record("c")
	s.loadRemoval()
	s.wantFence("after a recovery and a join", nil)
}

func TestTheLeaderOfAPeerCountsThroughOneElection(t *testing.T) {
	var last NodeStatus
	for n, c := range []struct {
		poll NodeStatus
		want bool
	}{
		{NodeStatus{leader: "self"}, false},
		{NodeStatus{leader: "b", unhealthy: true}, false},
		{NodeStatus{leader: "b"}, true},
		{NodeStatus{}, true},
		{NodeStatus{}, false},
	} {
		c.poll.asked = time.Unix(0, 0).Add(time.Duration(n) * pollEvery)
		c.poll.led = c.poll.lastLed(last, "self")
		if last = c.poll; last.hadLeader() != c.want {
			t.Errorf("poll %d: hadLeader is not %t", n, c.want)
		}
	}
}
