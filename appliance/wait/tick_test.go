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
		want  []float64 // the seconds of the rounds
	}{
		{"busy", false, time.Hour, []float64{1, 2, 3, 4, 5, 6, 7, 8, 9, 10}},
		{"idle", true, time.Hour, []float64{1, 5, 10}},
		{"idle with an event", true, 6500 * time.Millisecond, []float64{1, 5, 7, 8, 10}},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			ctx, cancel := context.WithTimeout(t.Context(), 10500*time.Millisecond)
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
