package imagestream

import (
	"context"
	"errors"

	"skerry.dev/skerry/kube/standby"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/tagmove"
)

// In standby, the streams belong to OpenShift's integrated registry. Tags follow them, but nothing is sent (ADR 220).

// Standby has the methods of a [standby.Watch] that a [Syncer] needs.
type Standby interface {
	Active() bool
	Check(ctx context.Context) error
}

// inStandby reports whether the registry is in standby now. After an error, that is unknown.
func (s *Syncer) inStandby(ctx context.Context) (bool, error) {
	err := s.Standby.Check(ctx)
	if errors.Is(err, standby.ErrStandby) {
		return true, nil
	}
	return false, err
}

// followUnseenDeletions deletes the tags that were deleted in the cluster during a gap in the watch. It does so only in
// standby, and only for tags that came from their streams. The switch would otherwise bring these tags back.
func (s *Syncer) followUnseenDeletions(ctx context.Context) error {
	if waiting, err := s.inStandby(ctx); !waiting {
		return err
	}
	u := Unlisted{Streams: s.Streams}
	if err := s.Each(ctx, "", u.Note); err != nil {
		return err
	}
	return u.Find(ctx, func(repo meta.RepoName, tag meta.Tag) {
		of := tagKey{repo, tag}
		here, _ := s.tagHere(of) // after an error the tag stays, and skerry kube status lists it
		if !tagmove.FollowsStream(here.Actor) {
			return
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		s.absentLocked(of, here.Digest, false)
		s.moved.Add(repo)
	})
}
