package imagestream

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/opencontainers/go-digest"
	imagev1 "github.com/openshift/api/image/v1"

	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/kube"
)

const (
	// importsMax is how many images are imported concurrently.
	importsMax = 4
	// restMax is the longest pause before an unresolved tag is tried again.
	restMax = 15 * time.Minute
)

var (
	// errMissing is the same whether another project has the image or not, because editors of the stream read it.
	errMissing = errors.New("no repository that the project can pull from has the image; push or load it, " +
		"or run oc tag from its source again")
	errImport = errors.New("the import has failed")
)

// A resolveAttempt tries to give a tag the image that its stream names.
type resolveAttempt struct {
	tagKey
	digest digest.Digest
	// loud is set if a failure deserves an Event: a user has just moved the tag, or it serves another image.
	loud bool
}

// An unresolvedTag cannot have the image that its stream names. It keeps its previous image, if it has one.
type unresolvedTag struct {
	digest  digest.Digest
	seen    imagePresence // of the image at the last look; a change causes another attempt
	failure *error        // of the last attempt; a pointer, because some errors are not comparable
	retryState
}

// importOne imports the image of a tag from another registry.
func (s *Syncer) importOne(ctx context.Context, a resolveAttempt) error {
	now, err := s.tagHere(a.tagKey)
	if err != nil {
		return err
	}
	pending, _, err := s.delivery(a.tagKey)
	if err != nil {
		return err
	}
	if !pending && now.Digest != a.digest {
		if err = s.Import(ctx, a.repo, a.tag); err != nil {
			err = fmt.Errorf("%w: %w", errImport, err)
		}
		s.conclude(ctx, a, err)
	}
	if known, _ := s.streams.Get(nameOf(a.repo)); err == nil || known.tags[a.tag] != a.digest {
		s.mark(a.tagKey, 0) // the stream may have moved during the import
	}
	return nil
}

// conclude records the result of an attempt. After a failure, it schedules the next one.
func (s *Syncer) conclude(ctx context.Context, a resolveAttempt, failure error) {
	if failure == nil || a.digest == "" {
		s.resolved(a.tagKey)
	}
	if failure == nil {
		s.Metrics.followed.Inc()
		s.unmarked.Store(true)
		return
	}
	s.Pulls.limitWait(a.tagKey, a.digest, 0)
	if ctx.Err() != nil || a.digest != "" && !s.postponeTag(a, failure) {
		return
	}
	if s.Standby.Active() { // each image is missing until it is loaded
		return
	}
	s.Log.WarnContext(ctx, "tag does not follow its image stream", "repo", a.repo, "tag", a.tag, "err", failure)
	known, exists := s.streams.Get(nameOf(a.repo))
	if !a.loud || !exists {
		return
	}
	if errors.Is(failure, errImport) { // the response of another server is not for every editor
		failure = fmt.Errorf("%w; an administrator can run skerry kube check %s", errImport, a.repo.Namespace())
	}
	err := s.Cluster.Warn(ctx, kube.Event{
		APIVersion: imagev1.GroupVersion.String(), Kind: "ImageStream", UID: known.uid, Object: nameOf(a.repo),
		Reason: "TagNotFollowed", Topic: string(a.tag),
		Message: fmt.Sprintf("the tag %s in the registry does not follow the image stream: %v", a.tag, failure),
	})
	if err != nil {
		s.Log.DebugContext(ctx, "event not created", "repo", a.repo, "err", err)
	}
}

// postponeTag records a tag as unresolved, and reports whether that is new.
func (s *Syncer) postponeTag(a resolveAttempt, failure error) (first bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	u := s.unresolved[a.tagKey]
	if first = u.digest != a.digest; first {
		u = unresolvedTag{digest: a.digest}
	}
	rest := min(s.again<<min(u.attempts, 10), s.probe) // a role or a rule may change, which nothing watches
	switch {
	case errors.Is(failure, errImport):
		rest = min(5*s.again<<min(u.attempts, 8), restMax) // at a first start, the trusted CAs come seconds later
	case u.seen == nowhere && errors.Is(failure, errMissing):
		rest = restMax
	}
	u.failure = &failure
	u.retryState = retryState{time.Now().Add(rest), u.attempts + 1}
	s.unresolved[a.tagKey] = u
	s.Metrics.unresolvedAre(len(s.unresolved))
	s.postponed.Notify()
	return first
}

// resolved records that a tag needs no further attempt.
func (s *Syncer) resolved(of tagKey) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.unresolved, of)
	s.Metrics.unresolvedAre(len(s.unresolved))
}

// retryUnresolved has unresolved tags compared again when their image arrives or their pause ends, until ctx ends.
func (s *Syncer) retryUnresolved(ctx context.Context) error {
	for ctx.Err() == nil {
		changed, postponed, began := s.Meta.Changed(), s.postponed.Next(), time.Now()
		s.mu.Lock()
		all := maps.Clone(s.unresolved)
		s.mu.Unlock()
		rest := restMax
		for of, u := range all {
			rest = min(rest, s.retryIfDue(of, u))
		}
		if len(all) == 0 {
			changed = nil
		}
		wait.For(ctx, gatherTime(time.Since(began)))
		select {
		case <-ctx.Done():
		case <-changed:
		case <-postponed:
		case <-time.After(rest):
		}
	}
	return nil
}

// retryIfDue marks an unresolved tag if another attempt is due. It returns the time until the next look.
func (s *Syncer) retryIfDue(of tagKey, u unresolvedTag) time.Duration {
	now, err := s.presenceOf(of.repo, u.digest)
	arrived := err == nil && now != u.seen
	judged := u.failure != nil && s.Admission.Outdated(*u.failure)
	if rest := time.Until(u.at); rest > 0 && !arrived && !judged {
		return rest
	}
	s.mu.Lock()
	if s.unresolved[of] == u {
		u.seen, u.at = now, time.Now().Add(restMax) // until the attempt has ended
		u.failure = nil
		s.unresolved[of] = u
	}
	s.mu.Unlock()
	s.mark(of, 0)
	return restMax
}
