package keys

import (
	"context"
	"slices"
	"testing"
)

// cutOff is a node that does not reach a leader.
type cutOff struct{ Cluster }

func (cutOff) Confirm(context.Context) error { return context.DeadlineExceeded }

func TestAListWithoutALeaderSaysSo(t *testing.T) {
	w := newTokenWorld(t)
	for _, stale := range []bool{false, true} {
		if stale {
			w.Cluster = cutOff{w}
		}
		all, err := w.Keys(t.Context())
		if err != nil || len(all) == 0 || slices.Contains(all[0].Notes, staleNote) != stale {
			t.Errorf("cut off: %t, but the keys are %v (%v)", stale, all, err)
		}
	}
}
