package meta

import (
	"context"
	"errors"
)

// ErrElection is added to the error of a write if the leader has changed or is slow, but a quorum responds. Another
// attempt will probably succeed. Only a context from [OutlastElections] gets this error.
var ErrElection = errors.New("the cluster is changing its leader")

type outlastKey struct{}

// OutlastElections returns the context for a client's write. Its commands wait longer for a leader while a quorum
// responds (ADR 233). A pull must not use it, because a pull can be served without a leader (I8).
func OutlastElections(ctx context.Context) context.Context {
	return context.WithValue(ctx, outlastKey{}, true)
}

// OutlastsElections reports whether ctx comes from [OutlastElections].
func OutlastsElections(ctx context.Context) bool { return ctx.Value(outlastKey{}) != nil }

// Interrupted reports whether an election has left the result of a command unknown.
func Interrupted(err error) bool { return errors.Is(err, ErrElection) && errors.Is(err, ErrUnsettled) }

// RepeatInterrupted calls change, and calls it again if it is [Interrupted]. An interrupted attempt may be applied
// later, so change must never move a tag (I5). The error has [ErrUnsettled] if an attempt may still take effect.
func RepeatInterrupted(change func() error) error {
	const repeatsMax = 2

	err := change()
	if !Interrupted(err) {
		return err
	}

	for range repeatsMax {
		if err = change(); !Interrupted(err) {
			break
		}
	}
	if errors.Is(err, ErrUnavailable) && !errors.Is(err, ErrUnsettled) {
		return errors.Join(err, ErrUnsettled)
	}
	return err
}
