package cluster

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestAReadIsStaleOnlyIfWaitingCannotHelp(t *testing.T) {
	const never = time.Hour
	for name, c := range map[string]struct {
		applied, leaderLost, takes time.Duration
		stale                      bool
		err                        error
	}{
		"slow follower":    {4 * time.Second, never, 4 * time.Second, false, nil},
		"hung follower":    {never, never, CallMax, false, errBehind},
		"no leader":        {never, 0, staleAfter, true, nil},
		"leader gets lost": {never, time.Second, time.Second, true, nil},
	} {
		synctest.Test(t, func(t *testing.T) {
			begun := time.Now()
			confirm := func(ctx context.Context) error {
				ctx, cancel := context.WithTimeout(ctx, CallMax)
				defer cancel()
				select {
				case <-time.After(c.applied):
				case <-ctx.Done():
				}
				return ctx.Err()
			}
			stale, err := confirmRead(t.Context(), confirm, func(time.Time) bool { return time.Since(begun) < c.leaderLost })
			if took := time.Since(begun); stale != c.stale || !errors.Is(err, c.err) || took != c.takes {
				t.Errorf("%s: stale %t, %v, after %v; want %+v", name, stale, err, took, c)
			}
		})
	}
}
