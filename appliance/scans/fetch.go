package scans

import (
	"context"
	"errors"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/meta"
)

const (
	// fetchTime is how long one layer may delay the others. Its download continues afterwards.
	fetchTime = 20 * time.Second
	// unfinishedMax limits these downloads for each upstream, because a slow link would otherwise collect all layers.
	unfinishedMax = 2
)

var (
	errFetching = errors.New("the download has not finished")
	errQueued   = errors.New("it waits for the downloads of other layers")
)

// absentLayers returns the layers of an image that clients have skipped, and that the cache should get (ADR 142).
func (r *scanRound) absentLayers(i image, top rootImage, useOf useLookup) (all []absentLayer) {
	entry, _ := r.resultSet.lookUp(i)
	complete := entry != nil && entry.Variant == 0
	canWait := entry == nil && !r.isCache(i.repo) && !r.needsPass(i) // for its first result
	if complete || canWait {
		return nil
	}
	c, err := r.imageLayersOf(i)
	if err != nil || len(c.claimed) == 0 { // readImage reports the error
		return nil
	}
	download := r.needsPass(i) || r.worthDownloading(i, useOf(i.repo, top))
	for _, d := range c.claimed {
		if download || exists(r.store.inventory(d)) { // otherwise no repository has a copy to share
			all = append(all, absentLayer{i.repo, d, download})
		}
	}
	return all
}

// worthDownloading reports whether clients have asked for an image lately. Otherwise a new Scanner would download all
// that was ever evicted, and all images of image streams. Imports and rollouts do their own downloads.
func (r *scanRound) worthDownloading(i image, use api.ScanUse) bool {
	use.Rollouts = nil
	if use.Level(r.Now()) >= api.UsePulled {
		return true
	}
	m, _, err := r.Meta.StatManifest(i.repo, i.digest) // pulls are recorded minutes later
	return err == nil && r.isCache(i.repo) && m.Actor == meta.ActorImport && r.Now().Sub(m.Pushed) < api.RecentPull
}

// needsPass reports whether the gate denies an image. Then no client downloads its layers.
func (r *scanRound) needsPass(i image) bool {
	if !r.spec.Gated().Covers(i.repo) {
		return false
	}
	m, _, err := r.Meta.StatManifest(i.repo, i.digest)
	return err == nil && m.Unpassed
}

func (s *Service) isCache(repo meta.RepoName) bool {
	_, is := s.Cache().UpstreamOf(repo)
	return is
}

// fetchLoop gets absent layers one after the other, until ctx ends. It uses no timer while there are none.
func (s *Service) fetchLoop(ctx context.Context) {
	for ctx.Err() == nil {
		l, due, found := s.absent.next()
		var retry <-chan time.Time
		switch {
		case found && due <= 0:
			s.absent.record(l, s.fetchOrQueue(ctx, l))
			continue
		case found:
			retry = time.After(due)
		}
		select {
		case <-s.absent.changed:
		case <-retry:
		case <-ctx.Done():
		}
	}
}

// fetchOrQueue only shares a layer while its upstream has too many unfinished downloads.
func (s *Service) fetchOrQueue(ctx context.Context, l absentLayer) error {
	if !l.Download || s.absent.unfinishedBeside(l) < unfinishedMax {
		return s.fetch(ctx, l)
	}
	l.Download = false
	if s.fetch(ctx, l) != nil {
		return errQueued
	}
	return nil
}

// fetch asks the node that downloads for the repository, because only one node can keep to the limits of a link.
func (s *Service) fetch(ctx context.Context, l absentLayer) (err error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTime)
	defer cancel()
	if node := s.Cache().Completer(l.Repository); node == "" {
		err = s.Cache().Complete(ctx, l.Repository, l.Digest, l.Download)
	} else {
		_, err = s.forward(ctx, node, reportRequest{Fetch: &l})
	}
	if err != nil && ctx.Err() != nil {
		err = errFetching
	}
	if err != nil {
		s.Log.DebugContext(ctx, "layer not fetched for a scan", "repo", l.Repository, "digest", l.Digest, "err", err)
	}
	return err
}
