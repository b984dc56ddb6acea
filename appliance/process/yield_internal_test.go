package process

import (
	"context"
	"os"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
)

func TestAProcessYieldsToABusyRegistry(t *testing.T) {
	// In each turn the registry is busy (B) or not. After it, the process runs (r) or pauses.
	const (
		loads = "..BB..BBBBBBBBBBBBBBBBBBBBB."
		want  = "rr--rr---------r---------r-r"
	)
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		var got strings.Builder
		state, turns := byte('r'), 0
		signal := func(s os.Signal) error {
			state = map[os.Signal]byte{syscall.SIGSTOP: '-', syscall.SIGCONT: 'r'}[s]
			return nil
		}
		yield(ctx, signal, func() float64 {
			if turns > 0 {
				got.WriteByte(state)
			}
			if turns++; turns > len(loads) {
				cancel()
			} else if loads[turns-1] == 'B' {
				return 1
			}
			return 0
		})
		if got.String() != want {
			t.Errorf("the process had\n%s, want\n%s", &got, want)
		}
	})
}
