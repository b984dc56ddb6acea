package scans

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// cleanEvery is the pause before old databases that were kept are considered again.
const cleanEvery = time.Hour

// A cleanupAttempt is an attempt to delete old databases.
type cleanupAttempt struct {
	images []digest.Digest
	at     time.Time
}

// deleteOldDatabases follows spec.deleteOldDatabases, which only an administrator sets (I11). It also runs while scans
// are paused, because old databases may be what fills the disk.
func (s *Service) deleteOldDatabases(ctx context.Context, spec resource.ScannerSpec) {
	if !spec.DeleteOldDatabases {
		return
	}
	repo, tag := spec.DatabaseTag()
	old, err := s.oldDatabases(repo, tag)
	if err == nil {
		if len(old) == 0 || slices.Equal(old, s.cleaned.images) && time.Since(s.cleaned.at) < cleanEvery {
			return
		}
		s.cleaned = cleanupAttempt{old, time.Now()}
		err = s.deleteConfirmed(ctx, spec, old)
	}
	if err != nil && ctx.Err() == nil {
		s.Log.WarnContext(ctx, "cannot delete old vulnerability databases", "repo", repo, "err", err)
	}
}

// deleteConfirmed reads the Scanner again, because it may have changed during the round.
func (s *Service) deleteConfirmed(ctx context.Context, spec resource.ScannerSpec, old []digest.Digest) error {
	now, err := s.confirmedSpec(ctx)
	if err != nil || !now.DeleteOldDatabases || now.Database != spec.Database {
		return err
	}
	repo, _ := spec.DatabaseTag()
	return s.Editor().DeleteUntagged(ctx, repo, old, "deleteOldDatabases of the Scanner")
}

// oldDatabases returns the databases that the tag had before, except the one of the present results. Other images
// without a tag are not among them, because an import sets the tag last.
func (s *Service) oldDatabases(repo meta.RepoName, tag meta.Tag) (old []digest.Digest, err error) {
	history, err := s.Meta.History(repo, tag)
	if meta.Absent(err) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the history of the tag: %w", err)
	}
	e, done := s.store.acquire()
	defer done()
	for _, event := range history {
		if event.Digest == history[0].Digest || slices.Contains(old, event.Digest) {
			continue
		}
		m, err := s.Meta.Manifest(repo, event.Digest)
		if meta.Absent(err) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("read database %s: %w", event.Digest, err)
		}
		if layer := databaseLayer(m); layer != "" && layer != e.Database.Layer {
			old = append(old, event.Digest)
		}
	}
	return old, nil
}
