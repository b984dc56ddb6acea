package imagestream

import (
	"context"
	"errors"
	"time"

	"golang.org/x/sync/errgroup"

	"skerry.dev/skerry/meta"
)

const (
	// importsMax is how many images are imported concurrently.
	importsMax = 4
	// importAgain is the first pause after a failed import. It doubles with each failure, up to importRest. Meanwhile
	// clients get the previous image of the tag, if there is one here.
	importAgain = time.Minute
	importRest  = 15 * time.Minute
)

// imports queues the import of an image that a tag of a stream names and that is in another registry.
func (s *Syncer) imports(of target) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.foreign[of] = retry{at: time.Now()}
	s.wakeImportLoop()
}

// wakeImportLoop wakes importLoop.
func (s *Syncer) wakeImportLoop() {
	select {
	case s.arrived <- struct{}{}:
	default: // a signal is waiting already
	}
}

// importLoop runs queued imports until ctx ends.
func (s *Syncer) importLoop(ctx context.Context) error {
	calls, ctx := errgroup.WithContext(ctx)
	calls.SetLimit(importsMax)
	for ctx.Err() == nil {
		of, r, wait := s.nextImport()
		if wait > 0 {
			timer := time.NewTimer(wait)
			select {
			case <-ctx.Done():
			case <-timer.C:
			case <-s.arrived:
			}
			timer.Stop()
			continue
		}
		calls.Go(func() error { // blocks while importsMax imports are running
			s.importOne(ctx, of, r)
			return nil
		})
	}
	return calls.Wait()
}

// nextImport returns the next import that is due. If none is, it returns how long to wait.
func (s *Syncer) nextImport() (first target, due retry, wait time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for of, r := range s.foreign {
		if due.at.IsZero() || r.at.Before(due.at) {
			first, due = of, r
		}
	}
	if due.at.IsZero() {
		return first, due, importRest
	}
	if wait = time.Until(due.at); wait <= 0 {
		delete(s.foreign, first)
	}
	return first, due, wait
}

// importOne imports the image that a tag of a stream names. If that fails, it queues the import again.
func (s *Syncer) importOne(ctx context.Context, of target, r retry) {
	stream, _ := s.streams.Get(nameOf(of.repo))
	here, err := s.Meta.ResolveTag(of.repo, of.tag)
	if there, is := stream.tags[of.tag]; !is || err == nil && here.Digest == there {
		return // the tag has changed in the stream, or the image is here already
	}
	if untold, _ := s.changePending(of); untold { // after an error, the import fails too
		s.moved.Add(of) // the follower waits for the newer change
		return
	}
	var immutable *meta.ImmutableError
	switch err = s.Import(ctx, of.repo, of.tag); {
	case err == nil:
		s.Metrics.followed.Inc()
		return
	case ctx.Err() != nil, errors.Is(err, meta.ErrNotFound):
		return
	case errors.As(err, &immutable):
		s.Log.WarnContext(ctx, "immutable tag does not follow its image stream", "repo", of.repo, "tag", of.tag, "err", err)
		return
	}
	pause := min(importAgain<<min(r.attempts, 6), importRest)
	s.Log.WarnContext(ctx, "image of another registry not imported",
		"repo", of.repo, "tag", of.tag, "again", pause, "err", err)
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, news := s.foreign[of]; !news {
		s.foreign[of] = retry{time.Now().Add(pause), r.attempts + 1}
	}
	s.wakeImportLoop()
}
