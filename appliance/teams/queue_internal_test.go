package teams

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestABusyTeamDelaysAnotherByOneTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, done := newQueue(), make(chan string)
		for _, team := range []string{"busy", "busy", "busy", "other"} {
			go func() { _ = q.run(t.Context(), team, func() error { done <- team; return nil }) }()
			synctest.Wait()
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := q.run(ctx, "late", func() error { return nil }); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a request during the turn of another: %v, want a timeout", err)
		}
		if order := []string{<-done, <-done, <-done, <-done}; order[1] != "other" {
			t.Errorf("the order is %q", order)
		}
	})
}
