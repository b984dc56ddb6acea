package keys

import (
	"context"
	"slices"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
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

func TestOnlyChosenLocalPasswordsRemain(t *testing.T) {
	w := newTokenWorld(t)
	_, generated := auth.NewSecret()
	for name, secret := range map[string]string{
		"chosen": "$2a$10$hash", "generated": generated, "member": auth.Member{Directory: "corp"}.Secret(),
	} {
		if err := w.Meta.PutAccount(t.Context(), meta.Account{Name: name, Secret: secret}); err != nil {
			t.Fatal(err)
		}
	}
	remains, err := w.passwordRemains()
	if err != nil || len(remains) != 1 || !strings.HasSuffix(remains[0], "passwd: chosen") {
		t.Errorf("these remain: %q (%v)", remains, err)
	}
}
