package cluster

import (
	"syscall"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/config"
)

func TestOnlyANewNodeThatCatchesUpIsJoining(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.Live = new(config.Live)
	s.Live.Set(config.Config{Grace: time.Hour})
	s.member("skerry-1")
	n := s.Others()[0]
	poll := func(when string, err error, want bool) {
		t.Helper()
		s.pollFailed(t.Context(), n, time.Now(), err)
		if seen, _ := s.LastStatus(n.ID); seen.Joining != want {
			t.Errorf("%s: joining is %t", when, seen.Joining)
		}
	}

	s.seen[n.ID] = NodeStatus{Latency: time.Millisecond}
	poll("a node that has responded", errCatchingUp, false)

	delete(s.seen, n.ID)
	poll("a silent node", syscall.ECONNREFUSED, false)
	s.noteAnswer(n.Server)
	poll("a new node", errCatchingUp, true)
	if !s.Promised(s.Others()) {
		t.Error("garbage collection ignores the new node")
	}
	poll("it fails during the join", syscall.ECONNREFUSED, true)

	d := digest.FromString("layer")
	s.must(s.Meta.LinkBlob(t.Context(), "team/app", d, 5, "test"))
	s.must(s.Meta.AddHolder(t.Context(), n.ID, []digest.Digest{d}))
	poll("it has got a copy from another node", syscall.EHOSTUNREACH, false)

	delete(s.seen, n.ID)
	poll("a member that returns", errCatchingUp, false)
}
