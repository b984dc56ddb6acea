package stall_test

import (
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/blobstore/stall"
)

func TestADiskIsSlowIfMostRecentSyncsAre(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var times stall.SyncTimes
		for _, step := range []struct {
			name           string
			count, atOnce  int
			duration, want time.Duration
		}{
			{"one pause", 1, 20, 5 * time.Second, 0},
			{"healthy", 10, 1, time.Millisecond, 0},
			{"half are slow", 9, 1, 2 * time.Second, 0},
			{"most are slow", 1, 1, 2 * time.Second, 2 * time.Second},
			{"healthy again", 1000, 1, time.Millisecond, 0},
			{"worn", 15, 1, 4 * time.Second, 4 * time.Second},
			{"idle", 1, 0, time.Minute, 0},
		} {
			for range step.count {
				begun := time.Now()
				<-time.After(step.duration + 1)
				for range step.atOnce {
					times.Add(begun)
				}
			}
			if got := times.Slow().Round(time.Second); got != step.want {
				t.Errorf("%s: got %v, want %v", step.name, got, step.want)
			}
		}
	})
}
