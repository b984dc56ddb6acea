package storage

import (
	"context"
	"errors"
	"fmt"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/cluster/history"
	"skerry.dev/skerry/appliance/wait"
)

// ForkRemedy ends each message about a place that a copy of the registry has used.
const ForkRemedy = "Stop all copies but one. On that one, run: skerry cluster claim"

const (
	// lastMarkMax limits how long a stop waits for the bucket. Without the last mark, the next start only deletes later.
	lastMarkMax = 2 * time.Second
	// approvalPolls is how often [Store.AwaitRemoval] asks again, ten times in each interval of the marks.
	approvalPolls = 40
)

// MarkBucket shows this registry to its copies (I18) until ctx ends, which must be after the last push.
func (s *Store) MarkBucket(ctx context.Context) error {
	if s.guard == nil || s.Dir.ReadOnly() {
		return nil
	}
	for failed := false; ctx.Err() == nil; {
		_, changed := s.Cluster.Node.Leadership()
		err := s.checkMarks(ctx)
		if err != nil && !failed && ctx.Err() == nil {
			s.Log.WarnContext(ctx, "cannot update the marks in the bucket", "err", err)
		}
		failed = err != nil
		pause := wait.UntilTick(s.guard.Every)
		if failed || s.guard.Forked() { // a claim may arrive from another node
			pause = min(pause, reachAgain)
		}
		select {
		case <-ctx.Done():
		case <-changed:
		case <-time.After(pause):
		}
	}
	stopping, cancel := context.WithTimeout(context.WithoutCancel(ctx), lastMarkMax)
	defer cancel()
	if s.Err() == nil {
		_ = s.guard.Stop(stopping)
	}
	return nil
}

// checkMarks updates the marks, and logs a new fork.
func (s *Store) checkMarks(ctx context.Context) error {
	before := s.guard.Forked()
	err := s.guard.Check(ctx)
	if s.guard.Forked() && !before {
		s.Log.ErrorContext(ctx, "a copy of this registry has used the bucket", "location", s.Location.Name,
			"remedy", ForkRemedy)
	}
	return err
}

// ApproveRemoval must return nil before each batch of blobs is removed. It is [history.Guard.Approve] for a bucket, and
// returns nil for a disk.
func (s *Store) ApproveRemoval(ctx context.Context) error {
	if s.guard == nil {
		return nil
	}
	if err := s.Dir.Unwritable(); err != nil { // such a node cannot know the present history
		return err
	}
	err := s.guard.Approve(ctx)
	if errors.Is(err, history.ErrForked) {
		return fmt.Errorf("%w: %w %q. Nothing is deleted there. %s", api.ErrConflict, err, s.Location.Name, ForkRemedy)
	}
	return err
}

// AwaitRemoval is [Store.ApproveRemoval], but outlasts the wait after a crash or a change of the leader.
func (s *Store) AwaitRemoval(ctx context.Context) error {
	err := s.ApproveRemoval(ctx)
	for range approvalPolls {
		if !errors.Is(err, history.ErrWaiting) {
			break
		}
		if !wait.For(ctx, s.guard.Every/10) {
			return ctx.Err()
		}
		err = s.ApproveRemoval(ctx)
	}
	return err
}

// ForkProblems returns the problem of a bucket that a copy has used. It reads only memory.
func (s *Store) ForkProblems() []problem.Problem {
	if s.guard == nil || !s.guard.Forked() {
		return nil
	}
	return problem.RegistryForked.If(fmt.Sprintf("A copy of this registry has used %q. Nothing is deleted there. %s",
		s.Location.Name, ForkRemedy))
}
