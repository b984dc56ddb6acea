package storage

import (
	"context"
	"time"

	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/appliance/wait"
)

// purgeLoop removes abandoned uploads and old damaged blobs every hour, until ctx ends. It also looks for files that
// this process cannot read because root created them.
func (s *Store) purgeLoop(ctx context.Context) error {
	for again := true; again; again = wait.For(ctx, time.Hour) {
		if err := s.Unreadable.Look(ctx, s.Dir.Origin); err != nil && ctx.Err() == nil {
			s.Log.WarnContext(ctx, "cannot look for unreadable files", "err", err)
		}
		if files := s.Unreadable.Now(); files != nil {
			s.Log.ErrorContext(ctx, "files in the data directory cannot be read", "first", files[0],
				"files", len(files), "remedy", datadir.GiveBack(s.Dir.Origin))
		}
		n, bytes, err := s.Blobs.PurgeUploads(ctx, s.Cluster.Clock.FileBefore(s.Live.Now().UploadTTL))
		s.purged(ctx, "abandoned uploads", n, bytes, err)
		if !s.MaintainsBlobs() || s.AwaitRemoval(ctx) != nil {
			continue
		}
		// Corrupt blobs stay in quarantine for one scrub period.
		n, bytes, err = s.Blobs.PurgeQuarantine(ctx, s.Cluster.Clock.FileBefore(s.Live.Now().ScrubPeriod))
		s.purged(ctx, "quarantined blobs", n, bytes, err)
	}
	return nil
}

// purged logs the result of a purge.
func (s *Store) purged(ctx context.Context, what string, n int, bytes int64, err error) {
	if err != nil {
		s.Log.WarnContext(ctx, "purge stopped", "of", what, "err", err)
	}
	if n > 0 {
		s.Log.InfoContext(ctx, "purged", "what", what, "files", n, "bytes", bytes)
	}
}

const (
	// uploadIdleMax is the time after which an idle upload is removed while the disk is full. Clients that lost their
	// connection continue within seconds.
	uploadIdleMax = 5 * time.Minute
	// purgeIdleEvery is the interval at which idle uploads are removed while the disk is full.
	purgeIdleEvery = 10 * time.Second
)

// purgeIdle removes the uploads that no client has continued for uploadIdleMax, to make room for others.
func (s *Store) purgeIdle(ctx context.Context) {
	n, bytes, err := s.Uploads().PurgeStaged(ctx, s.Cluster.Clock.FileBefore(uploadIdleMax))
	s.purged(ctx, "idle uploads on a full disk", n, bytes, err)
}
