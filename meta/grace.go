package meta

import (
	"context"
	"time"
)

type graceKey struct{}

// WithGrace returns a context in which deleted tags and manifests can be undeleted for at least d.
func WithGrace(ctx context.Context, d time.Duration) context.Context {
	return context.WithValue(ctx, graceKey{}, d)
}

// GraceIn returns how long a deletion in ctx can be undone.
func (s *Store) GraceIn(ctx context.Context) time.Duration {
	longer, _ := ctx.Value(graceKey{}).(time.Duration)
	return max(s.graceNow(), longer)
}

// deletionStamp returns the stamp for a command that deletes tags or manifests.
func (s *Store) deletionStamp(ctx context.Context, actor string) stamp {
	now := s.stamp(actor)
	now.Grace = s.GraceIn(ctx).Milliseconds()
	return now
}
