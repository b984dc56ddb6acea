package remote

import (
	"context"
	"fmt"
	"time"

	"skerry.dev/skerry/appliance/times"
)

// A streak has the images of a job that have failed in a row, while their storage seems dead.
type streak struct {
	objects map[string]bool // that these images lack; many images may share one bad layer
	began   time.Time
	ended   time.Time // when an image last succeeded
}

// RecordImage records the result of an image of a list. It returns an error if the list must end, because the storage
// of the registry seems dead. That error is [OfOneObject] if the job may still try other lists.
func RecordImage(ctx context.Context, result error) error {
	l := jobLedger(ctx)
	if l == nil {
		return nil
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	if result == nil {
		l.streak = streak{ended: time.Now()}
		return nil
	}
	for _, err := range roundOf(result).Failures {
		e := failureOf(err)
		if !isOfOneObject(e) { // a dead mirror says nothing about the storage of its origin
			continue
		}
		if k := l.kindLocked(e.subject.kind); k.explains(e) {
			return l.streak.add(e, k.failingSince)
		}
	}
	return nil
}

// add returns the result of [RecordImage] for a failure whose kind is failing since a time.
func (s *streak) add(e *Error, since time.Time) error {
	if s.objects == nil || s.began.Before(since) {
		s.objects, s.began = map[string]bool{}, times.Later(since, s.ended)
	}
	s.objects[e.subject.object] = true

	endsList, endsJob := s.verdict()
	if !endsList && !endsJob {
		return nil
	}
	err := fmt.Errorf("%d images in a row have failed, so the rest of the list is skipped; "+
		"try again when the registry works: %w", len(s.objects), e)
	if endsJob {
		return deadStorageError{err}
	}
	return err
}

// A deadStorageError is the failure of one object that stands for all others.
type deadStorageError struct{ error }

// Unwrap returns the failure.
func (e deadStorageError) Unwrap() error { return e.error }
