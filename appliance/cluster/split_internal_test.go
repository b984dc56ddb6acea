package cluster

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/cluster/peer"
	"skerry.dev/skerry/kube"
)

func TestARemovedPodGetsNoClients(t *testing.T) {
	t.Parallel()
	c := &Cluster{Config: Config{Kube: new(kube.Cluster)}}
	c.Settings.Node, c.Settings.Peers.SecretName = "skerry-1", "skerry-cluster"
	if r := c.checkSplit(peer.Origin{}, nil); r.yields != nil {
		t.Errorf("a member yields: %v", r.yields)
	}
	c.Removed.Store(true)
	r := c.checkSplit(peer.Origin{}, nil)
	if !errors.Is(r.yields, ErrNotMember) || !strings.Contains(r.problem.Text, "pvc data-skerry-1") {
		t.Errorf("a removed pod: %v, %q; want a refusal, and the commands for a new volume", r.yields, r.problem.Text)
	}
}

func TestALeaderThatYieldsRunsNoJobs(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	running, done := make(chan struct{}), make(chan error)
	go func() {
		done <- s.WhileLeading(ctx, func(ctx context.Context) error {
			running <- struct{}{}
			<-ctx.Done()
			running <- struct{}{}
			return nil
		})
	}()
	next := func(event string) {
		t.Helper()
		select {
		case <-running:
		case <-time.After(time.Minute):
			t.Fatal("the job does not", event)
		}
	}
	next("begin")
	s.setSplitCheck(ctx, splitCheck{yields: errYields})
	next("end")
	s.setSplitCheck(ctx, splitCheck{})
	next("begin again")
	cancel()
	next("end with its context")
	s.must(<-done)
}
