package storage

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestALongCheckpointIsAStallIfATestWriteHangsToo(t *testing.T) {
	for name, c := range map[string]struct {
		write, after time.Duration
		want         error
	}{
		"slow disk":          {20 * time.Second, 5 * time.Minute, nil},
		"hung disk":          {time.Hour, 45 * time.Second, errDirStalled},
		"endless checkpoint": {0, 11 * time.Minute, errCheckpointStalled},
	} {
		synctest.Test(t, func(t *testing.T) {
			var w dirWatch
			seen := make(chan error, 1)
			time.AfterFunc(c.after, func() { seen <- w.err() })
			for begun := time.Now(); len(seen) == 0; <-time.After(time.Second) {
				w.followCheckpoint(begun, func() error {
					<-time.After(c.write)
					return nil
				})
			}
			w.followCheckpoint(time.Time{}, nil)
			if got := <-seen; !errors.Is(got, c.want) || w.err() != nil {
				t.Errorf("%s: %v, want %v; after the checkpoint: %v", name, got, c.want, w.err())
			}
		})
	}
}
