package wait_test

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/appliance/wait"
)

func TestAStallLimitEndsOnlyRequestsWithoutProgress(t *testing.T) {
	for perSecond, want := range map[int64]error{0: context.DeadlineExceeded, 1: context.DeadlineExceeded, 1000: nil} {
		synctest.Test(t, func(t *testing.T) {
			ctx, stall := wait.WithStallLimit(t.Context(), time.Minute)
			defer stall.Stop()
			body := stall.Reader(rand.Reader)
			for i := 0; i < 600 && wait.For(ctx, time.Second); i++ {
				if _, err := io.CopyN(io.Discard, body, perSecond); err != nil {
					t.Fatal(err)
				}
			}
			if got := context.Cause(ctx); !errors.Is(got, want) {
				t.Errorf("%d bytes in a second: %v, want %v", perSecond, got, want)
			}
		})
	}
}
