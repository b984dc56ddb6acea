package cluster

import (
	"context"
	"testing"
	"time"
)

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
