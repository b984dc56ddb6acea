package scans

import (
	"context"
	"fmt"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/meta"
)

// imageUsage has what is known about the use of images at one moment.
type imageUsage struct {
	api.ImageUsers
	db *meta.DB

	few   bool // reading all pulls of a repository would cost more than reading those of the images
	repo  meta.RepoName
	pulls map[digest.Digest]time.Time // of repo
}

func (s *Service) readUsage(ctx context.Context, rollouts bool) (*imageUsage, error) {
	cluster, stale, err := s.InCluster(ctx)
	u := &imageUsage{db: s.Meta.DB, Cluster: cluster, Unsure: stale != nil || err != nil}
	if !rollouts {
		return u, nil
	}
	if u.Rollouts, err = s.InRollouts(); err != nil {
		return u, fmt.Errorf("read the images of rollouts: %w", err)
	}
	return u, nil
}

func (u *imageUsage) of(repo meta.RepoName, r rootImage) (use api.ScanUse, err error) {
	use = u.UseOf(repo, r.digest, r.platforms, r.tags)
	use.LastPulled, err = u.lastPull(repo, r)
	if err != nil && !meta.Absent(err) {
		return use, fmt.Errorf("read the pulls of %s: %w", repo, err)
	}
	return use, nil
}

func (u *imageUsage) lastPull(repo meta.RepoName, r rootImage) (last time.Time, err error) {
	if u.few {
		pulls, err := u.db.ImagePulls(repo, "", r.digest)
		return pulls.Last, err
	}
	if u.repo != repo {
		u.repo = repo
		u.pulls, err = u.db.LastPulls(repo)
	}
	last = u.pulls[r.digest]
	for _, d := range r.platforms {
		if t := u.pulls[d]; t.After(last) {
			last = t
		}
	}
	return last, err
}
