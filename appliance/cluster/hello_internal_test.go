package cluster

import (
	"testing"
	"time"
)

func TestAPeerIsAskedAgainUnlessItStayedConnected(t *testing.T) {
	t.Parallel()
	s, n, _ := inPods(t)
	for _, test := range []struct {
		name   string
		change func(*helloResponse, *NodeStatus)
		holds  bool
	}{
		{"no change", func(*helloResponse, *NodeStatus) {}, true},
		{"another registry", func(m *helloResponse, _ *NodeStatus) { m.Origin.Server = "other.disk" }, false},
		{"a clone without a run", func(m *helloResponse, _ *NodeStatus) { m.Server = s.Server }, false},
		{"no member", func(m *helloResponse, _ *NodeStatus) { m.Server = "other.disk" }, false},
		{"a failed poll", func(_ *helloResponse, seen *NodeStatus) { seen.cause = &unreachableCause{} }, false},
		{"no poll", func(_ *helloResponse, seen *NodeStatus) { seen.At = time.Time{} }, false},
		{"a new connection", func(*helloResponse, *NodeStatus) { s.reaches(n) }, false},
		{"an old answer", func(m *helloResponse, _ *NodeStatus) {
			m.Server = s.Server
			m.asked = m.asked.Add(-meetEvery)
		}, false},
	} {
		m := helloResponse{Server: n.Server, Origin: s.origin(), asked: time.Now()}
		seen := NodeStatus{At: time.Now().Add(time.Hour)} // recent, however slow the test is
		test.change(&m, &seen)
		s.Cluster.mu.Lock()
		s.seen[n.ID] = seen
		s.Cluster.mu.Unlock()
		if got := s.stillHolds(m); got != test.holds {
			t.Errorf("%s: the answer holds: %v, want %v", test.name, got, test.holds)
		}
	}
}
