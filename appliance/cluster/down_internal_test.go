package cluster

import (
	"testing"
	"time"

	"skerry.dev/skerry/meta"
)

func TestANodeIsDownAfterTheTimeForARestartOrDuringADrain(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.member("skerry-1")
	s.member("skerry-2")
	dead, other := s.Others()[0].ID, s.Others()[1].ID
	check := func(when string, want bool) {
		t.Helper()
		if got := s.Down(dead); got != want {
			t.Errorf("%s: down is %v", when, got)
		}
	}
	check("before a poll", false)
	s.seen[dead] = NodeStatus{At: time.Now().Add(-seenWithin), cause: &unreachableCause{}}
	check("after a long silence", true)
	s.seen[dead] = NodeStatus{At: time.Now().Add(time.Hour), cause: &unreachableCause{}}
	check("during a restart", false)
	s.must(s.Meta.SetNodeState(t.Context(), other, meta.NodeDraining, "test"))
	check("during a drain", true)
	s.seen[dead] = NodeStatus{cause: &unreachableCause{}}
	s.seen[other] = NodeStatus{cause: &unreachableCause{}}
	check("without a quorum", false)
}
