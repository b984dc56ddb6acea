package scans

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/meta"
)

// A first scan can take days, and one of its jobs can take minutes: a large layer, a new database, or the match of
// thousands of images. An image that was just pushed must not wait for these. To cancel the job would waste its work,
// and with regular pushes no job would ever end. So new images overtake the job (ADR 195):
//
//	the job, in its own goroutine   |------------- read, unpack or match -------------|
//	the round                         look   look   read, match, publish   look   look  publish the job's results
//
// The job only calls the worker, and writes files that are not published. The round remains the only goroutine that
// changes the store. An overtaking image is never overtaken itself, so at most two workers run.

const (
	// lookEvery is the least pause between two searches for images that may overtake.
	lookEvery = time.Second
	// lookShare limits these searches to one part in so many of the time.
	lookShare = 4
)

// whileOvertaking runs a job of the worker, and meanwhile scans the images that are new or awaited. So it may replace
// r.resultSet. The job must not use the fields of the round.
func (r *scanRound) whileOvertaking(ctx context.Context, job func() error) error {
	if r.overtaking {
		return job()
	}
	done := make(chan error, 1)
	go func() { done <- job() }() // the loop below waits for it
	for {
		select {
		case err := <-done:
			return err
		case <-time.After(time.Until(r.nextLook)):
			r.nextLook = r.overtake(ctx)
		}
	}
}

// overtakeIfDue lets images overtake the round's own work, and returns the time that they took.
func (r *scanRound) overtakeIfDue(ctx context.Context) time.Duration {
	start := time.Now()
	if start.After(r.nextLook) {
		r.nextLook = r.overtake(ctx)
	}
	return time.Since(start)
}

// overtake scans some new or awaited images, and returns the time of the next search. After an error the images wait
// for their turn, which reports the error if it lasts. For example, the memory may suffice for only one worker.
func (r *scanRound) overtake(ctx context.Context) (next time.Time) {
	r.overtaking = true
	defer func() { r.overtaking = false }()
	start := time.Now()
	awaited, recent, err := r.overtakers(ctx)
	pause := max(lookEvery, lookShare*time.Since(start))
	if err == nil && r.store.has(r.resultSet.Database) {
		err = r.scanAhead(ctx, awaited, recent)
	}
	if err != nil {
		r.Log.DebugContext(ctx, "cannot scan new images first", "err", datadir.NamedError(err))
		pause = max(pause, retryMin)
	}
	return time.Now().Add(pause)
}

// overtakers returns the awaited and the recent images that need work.
func (r *scanRound) overtakers(ctx context.Context) (awaited, recent []image, err error) {
	if err := r.findPushes(ctx); err != nil {
		return nil, nil, err
	}
	awaited = r.awaitedImages()
	finished := func(i image) bool { return !r.spec.Scans(i.repo) || !r.needsWork(i) }
	recent = slices.DeleteFunc(r.recent.images(r.Now()), func(i image) bool {
		return slices.Contains(awaited, i) || finished(i)
	})
	return slices.DeleteFunc(awaited, finished), recent, nil
}

// findPushes brings r.recent up to date. It also requests the layers that a cache lacks for these images.
func (r *scanRound) findPushes(ctx context.Context) error {
	changes, err := r.Meta.ChangedRepositories(r.recent.index)
	if err != nil {
		return fmt.Errorf("list the changed repositories: %w", err)
	}
	if changes.All {
		if changes.Names, err = r.repositories(); err != nil {
			return err
		}
	}
	useOf := r.uses(ctx)
	err = r.eachTree(ctx, changes.Names, func(repo meta.RepoName, t manifestTree) error {
		pushed := r.recent.update(repo, t, r.Now())
		for top := range t.roots() {
			for _, d := range top.platforms {
				if pushed[d] {
					r.absent.add(r.absentLayers(image{repo, d}, top, useOf))
				}
			}
		}
		return nil
	})
	if err == nil {
		r.recent.index = changes.Index
	}
	return err
}

// scanAhead reads images for a short time, and publishes their results.
func (r *scanRound) scanAhead(ctx context.Context, awaited, recent []image) error {
	var ready []image
	end := time.Now().Add(lookEvery)
	for n, i := range slices.Concat(awaited, recent) {
		publishNow := n == len(awaited) || time.Now().After(end)
		if len(ready) > 0 && publishNow {
			break
		}
		complete, err := r.readImage(ctx, i, n < len(awaited))
		if errors.Is(err, errPreempted) {
			break
		}
		if err != nil && !meta.Absent(err) {
			return err
		}
		if complete {
			ready = append(ready, i)
		}
	}
	if len(ready) > 0 {
		if err := r.matchNew(ctx, ready); err != nil {
			return err
		}
	}
	repeated := func(i image) bool { return slices.Contains(ready, i) } // because an absent layer has arrived
	r.overtook = append(slices.DeleteFunc(r.overtook, repeated), ready...)
	r.stopAwaiting(ready)
	return r.renewPreview(ctx, append(r.awaitedImages(), ready...))
}
