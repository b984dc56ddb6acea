package wait_test

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/appliance/wait"
)

func TestPacerSlowsDownOnlyWhileNothingHappens(t *testing.T) {
	for _, test := range []struct {
		name  string
		idle  bool
		event time.Duration
		end   time.Duration
		want  []float64 // the seconds of the rounds
	}{
		{"busy", false, time.Hour, 10 * time.Second, []float64{1, 2, 3, 4, 5, 6, 7, 8, 9, 10}},
		{"idle", true, time.Hour, 2 * time.Minute, []float64{1, 5, 10, 15, 60, 120}},
		{"event", true, 26500 * time.Millisecond, time.Minute, []float64{1, 5, 10, 15, 27, 28, 30, 35, 40, 60}},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			ctx, cancel := context.WithTimeout(t.Context(), test.end+time.Millisecond)
			defer cancel()
			var events wait.Signal
			defer time.AfterFunc(test.event, events.Notify).Stop()
			wait.For(ctx, 300*time.Millisecond) // the rounds do not depend on the start of the loop
			var got []float64
			for pacer := wait.NewPacer(time.Second, events.Next); pacer.Next(ctx, test.idle); {
				got = append(got, time.Since(began).Seconds())
			}
			if !slices.Equal(got, test.want) {
				t.Errorf("%s: rounds at %v, want %v", test.name, got, test.want)
			}
		})
	}
}
