package storage

import (
	"context"
	"errors"
	"fmt"
	"time"

	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/kube/resource"
)

// reopenPause is the pause before the next attempt, if the node was reopened for another location but could not use it.
const reopenPause = time.Minute

// A locationCheck is the result of the last check of a location that spec.storage asks for.
type locationCheck struct {
	want Location
	move *resource.Move // nil if the location is in use
}

// moveLoop checks whether spec.storage asks for another location than the current one, until ctx ends. It returns
// [ErrReopen] when the new location can be used. It runs each time the objects were read, so a failed attempt is
// repeated after a few seconds.
func (s *Store) moveLoop(ctx context.Context) error {
	for {
		next, err := s.nextLocation(ctx)
		if next != nil && ctx.Err() == nil {
			if err = s.Reopen(ctx, *next); err == nil {
				return ErrReopen
			}
		}
		if err != nil {
			s.Log.WarnContext(ctx, "cannot check spec.storage, the current storage stays in use", "err", err)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-s.reconsider:
		}
	}
}

// nextLocation returns the location to move to now, or nil. It also records the reason for the status. In a cluster,
// the leader decides, and the other nodes follow.
func (s *Store) nextLocation(ctx context.Context) (*Location, error) {
	if next, err := s.followed(); next != nil || err != nil {
		return next, err
	}
	if s.Objects.Effective().State != resource.Managed {
		return nil, nil //nolint:nilnil // nothing is to be done
	}
	want, lacks, err := s.wanted()
	if err != nil {
		return nil, err
	}
	move, err := s.unmoved(want, lacks)
	ready := move != nil && move.UnderWay && !s.triedJustNow(want)
	if ready {
		move, err = s.probeLocation(ctx, want)
	}
	if err != nil || ctx.Err() != nil {
		return nil, err
	}
	if before := s.verdict.Swap(&locationCheck{want, move}); move != nil && !move.UnderWay &&
		(before == nil || before.move == nil || before.move.Text != move.Text) {
		s.Log.WarnContext(ctx, "spec.storage is not in use", "reason", move.Reason, "err", move.Text)
	}
	if !ready || move.Reason != resource.MoveUnderWay || !s.Idle() || !s.Cluster.SingleNode() && !s.Cluster.Leading() {
		return nil, nil //nolint:nilnil // nothing is to be done
	}
	if !s.Cluster.SingleNode() {
		if err := s.agreeOn(ctx, want); err != nil {
			return nil, err
		}
	}
	return &want, nil
}

// triedJustNow reports whether this process was just reopened for a location and could not use it. Without the pause, a
// full disk for example would make it reopen all the time.
func (s *Store) triedJustNow(want Location) bool {
	return s.Next != nil && *s.Next == want && time.Since(s.opened) < reopenPause
}

// unmoved returns why a location is not in use, or nil if it is. If only a check of the object store is missing, the
// move is under way. unmoved does not connect to the object store.
func (s *Store) unmoved(want Location, lacks string) (*resource.Move, error) {
	if lacks != "" {
		return &resource.Move{
			Reason: resource.MoveNotConfigured, Text: lacks + "; until then blobs stay " + s.Location.where(),
		}, nil
	}
	if want == s.Location {
		return nil, nil //nolint:nilnil // it is in use
	}
	stats, err := s.Meta.Stats()
	if err != nil {
		return nil, err
	}
	if stats.Blobs > 0 && want.Name != s.Location.Name {
		return &resource.Move{Reason: resource.MoveHoldsBlobs, Text: fmt.Sprintf(
			"spec.storage asks for blobs %s, and %d blobs are %s; move them with skerry backup create, and skerry restore "+
				"into a new data directory with the settings storage… of the new location, or change spec.storage back",
			want.where(), stats.Blobs, s.Location.where())}, nil
	}
	return &resource.Move{
		Reason: resource.MoveUnderWay, UnderWay: true,
		Text: "spec.storage asks for blobs " + want.where() + ", which is being tried",
	}, nil
}

// probeLocation checks whether the object store of a location can be used. It only claims a bucket if no blobs would be
// left behind.
func (s *Store) probeLocation(ctx context.Context, want Location) (*resource.Move, error) {
	good := &resource.Move{
		Reason: resource.MoveUnderWay, UnderWay: true,
		Text: "the registry reopens with blobs " + want.where(),
	}
	if want.Storage.Kind == config.StorageLocal {
		return good, nil
	}
	stats, err := s.Meta.Stats()
	if err != nil {
		return nil, err
	}
	owner, err := s.StorageOwner(ctx)
	if err == nil {
		err = want.Storage.Own(ctx, owner, stats.Blobs == 0)
	}
	switch {
	case err == nil:
		return good, nil
	case errors.Is(err, blobstore.ErrNotFound):
		return &resource.Move{Reason: resource.MoveHoldsBlobs, Retried: true, Text: fmt.Sprintf(
			"spec.storage names another %q than the one with the %d blobs of this registry; correct it, or first copy "+
				"all objects there, including skerry.json", want.Name, stats.Blobs)}, nil
	}
	return &resource.Move{
		Reason: resource.MoveUnreachable, Retried: true,
		Text: fmt.Sprintf("spec.storage asks for blobs %s, which cannot be used: %v; blobs stay %s", want.where(), err,
			s.Location.where()),
	}, nil
}

// MovePending reports whether spec.storage asks for another location that is not in use yet.
func (s *Store) MovePending() bool {
	last := s.verdict.Load()
	return last != nil && last.move != nil
}

// MoveOf returns the progress of the move to spec, for the status, or nil if spec is in use.
func (s *Store) MoveOf(spec resource.Storage) (*resource.Move, error) {
	want, lacks, err := s.specLocation(spec)
	if err != nil {
		return nil, err
	}
	move, err := s.unmoved(want, lacks)
	if err != nil || move == nil || !move.UnderWay {
		return move, err
	}
	if last := s.verdict.Load(); last != nil && last.want == want && last.move != nil {
		return last.move, nil
	}
	return move, nil
}

// Overruled returns a message if spec has no effect because the settings of the node choose the location, and ""
// otherwise.
func (s *Store) Overruled(spec resource.Storage) string {
	if !s.Location.BySettings || spec.Local() {
		return ""
	}
	return fmt.Sprintf("does nothing while storage is set in skerry.yaml, by --storage or SKERRY_STORAGE; blobs are in "+
		"%q; remove the settings to use this object instead", s.Location.Name)
}
