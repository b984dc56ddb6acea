package raft_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"skerry.dev/skerry/raft"
)

// A probe tells a node that hangs from one that has nothing to do, and from one
// that says why it takes no commands.
func TestProbeFindsAHang(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		n, l := newHome(t).ready(t)
		propose(t, n, "before")
		if err := n.Probe(soon(t)); err != nil {
			t.Fatalf("idle: %v", err)
		}

		held := l.hold(errDiskFull)
		done := make(chan error, 1)
		go func() { // ends when the state machine goes on
			_, err := n.Propose(soon(t), []byte("hangs"))
			done <- err
		}()
		release := <-held
		ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
		defer cancel()
		if err := n.Probe(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("the state machine hangs: %v, want the context's error", err)
		}

		close(release)
		if err := <-done; err != nil && !errors.Is(err, raft.ErrFull) {
			t.Fatal(err)
		}
		eventually(t, "it goes on", func() bool {
			err := n.Probe(soon(t))
			if err != nil && !errors.Is(err, raft.ErrFull) {
				t.Fatalf("it goes on: %v", err)
			}
			return err == nil
		})
	})
}
