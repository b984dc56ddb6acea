package gc

import (
	"context"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/meta"
)

func TestAFailedCollectionIsRepeatedSoon(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := &Collector{Live: new(config.Live), Log: slog.New(slog.DiscardHandler)}
		g.Live.Set(config.Config{CollectFirst: 10 * time.Minute, CollectEvery: 24 * time.Hour})
		results := []error{meta.ErrUnavailable, meta.ErrUnavailable, errNotStarted, nil, meta.ErrUnavailable, nil}
		ctx, cancel := context.WithTimeout(t.Context(), 26*time.Hour)
		defer cancel()
		var minutes []float64
		last := time.Now()
		err := g.collectLoop(ctx, func(context.Context) error {
			minutes = append(minutes, time.Since(last).Minutes())
			last = time.Now()
			return results[len(minutes)-1]
		})
		if want := []float64{10, 10, 20, 10, 24 * 60, 10}; err != nil || !slices.Equal(minutes, want) {
			t.Errorf("pauses of %v minutes (%v), want %v", minutes, err, want)
		}
	})
}
