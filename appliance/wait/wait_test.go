package wait_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/appliance/wait"
)

func TestForEndsWithTheTimeOrTheContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 90*time.Second)
		defer cancel()
		began := time.Now()
		if next := wait.For(ctx, time.Minute); !next || time.Since(began) != time.Minute {
			t.Errorf("first round: %v after %v, want true after a minute", next, time.Since(began))
		}
		if next := wait.For(ctx, time.Minute); next || time.Since(began) != 90*time.Second {
			t.Errorf("second round: %v after %v, want false when the context ends", next, time.Since(began))
		}
	})
}

func TestUntilEndsWithTheConditionOrTheContext(t *testing.T) {
	for trueAfter, want := range map[time.Duration]time.Duration{0: 0, time.Second: time.Second, time.Hour: time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			began := time.Now()
			wait.Until(ctx, func() bool { return time.Since(began) >= trueAfter })
			if took := time.Since(began); took != want {
				t.Errorf("condition true after %v: returned after %v, want %v", trueAfter, took, want)
			}
		})
	}
}

func TestTryLockTakesOnlyAFreeMutex(t *testing.T) {
	var m wait.Mutex
	if !m.TryLock() || m.TryLock() {
		t.Error("want the lock at the first try, and not at the second")
	}
	m.Unlock()
	if !m.TryLock() {
		t.Error("the lock is not free after Unlock")
	}
}
