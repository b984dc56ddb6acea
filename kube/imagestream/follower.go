package imagestream

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/kube"
	"skerry.dev/skerry/meta"
)

// actor is the actor of tags that follow a stream, in their history.
const actor = "image stream"

// posted are our changes of a tag of a stream that the watch has not shown yet.
type posted struct {
	digests []digest.Digest // what the tag names after each, the oldest first; "" after we deleted it
	at      time.Time       // of the last one
}

// unseenMax is how long the watch may take to show our own change. It never shows a change that was replaced while it
// was interrupted.
const unseenMax = time.Minute

// expect records that we are about to set a tag of a stream to d, or to delete it if d is "". Until the watch shows
// that change, its other events are old. It returns false if the stream is so already, and the watch will show nothing.
func (s *Syncer) expect(of target, d digest.Digest) bool {
	if !s.unseen(of) { // the stream that the watch knows has all our changes
		if stream, _ := s.streams.Get(nameOf(of.repo)); stream.tags[of.tag] == d {
			return false
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	all := slices.Clone(s.posted[of].digests)
	if len(all) == 0 || all[len(all)-1] != d { // otherwise it is a repetition, because the answer was lost
		all = append(all, d)
	}
	s.posted[of] = posted{all, time.Now()}
	return true
}

// unexpect records that the last change that was expected has failed.
func (s *Syncer) unexpect(of target) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if p := s.posted[of]; len(p.digests) > 1 {
		s.posted[of] = posted{p.digests[:len(p.digests)-1], p.at}
		return
	}
	delete(s.posted, of)
}

// shownLocked records that the watch has shown that a tag names d, or is gone if d is "". So it has shown all our
// changes before that, too. It reports whether the change was ours.
func (s *Syncer) shownLocked(of target, d digest.Digest) (ours bool) {
	p := s.posted[of]
	at := slices.Index(p.digests, d)
	rest := p.digests[at+1:]
	if len(rest) == 0 {
		delete(s.posted, of)
	} else {
		s.posted[of] = posted{rest, p.at}
	}
	return at >= 0 && time.Since(p.at) <= unseenMax
}

// changed is called for each change of a stream. It queues the tags that have moved.
func (s *Syncer) changed(c kube.Change[stream]) {
	repo, err := meta.ParseRepoName(c.Namespace + "/" + c.Name.Name)
	if err != nil {
		return // no repository can have this name
	}
	var before, now map[meta.Tag]digest.Digest
	if c.Before != nil {
		before = c.Before.tags
	}
	if c.Now != nil {
		now = c.Now.tags
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for tag, d := range now {
		of := target{repo, tag}
		if before[tag] == d {
			continue
		}
		ours := s.shownLocked(of, d)
		delete(s.gone, of)
		delete(s.settled, of)
		if ours || c.Before == nil && c.Unseen {
			s.settled[of] = struct{}{}
		}
		s.moved.Add(of)
	}
	for tag, d := range before {
		if _, is := now[tag]; is {
			continue
		}
		of := target{repo, tag}
		switch ours := s.shownLocked(of, ""); {
		case ours:
			delete(s.gone, of)
		case c.Unseen:
			s.missed.Store(true)
		default:
			s.gone[of] = d
			s.moved.Add(of)
		}
	}
}

// errNewer is returned while a tag must not follow its stream, because a newer change is on its way there.
var errNewer = errors.New("the tag has changed here, and its image stream does not have the change yet")

// compare makes a tag here match its stream. If it returns an error, the queue tries again.
func (s *Syncer) compare(ctx context.Context, of target) error {
	s.mu.Lock()
	was, gone := s.gone[of]
	_, settled := s.settled[of]
	s.mu.Unlock()
	if err := s.follow(ctx, of, was, gone, settled); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.settled, of)
	if s.gone[of] == was { // otherwise the tag was deleted again in the meantime
		delete(s.gone, of)
	}
	return nil
}

// follow is compare for one tag. If gone is true, the tag was deleted in the stream, and was is its last digest. If
// settled is true, the last change of the tag was our own, or the tag existed when the Syncer started.
func (s *Syncer) follow(ctx context.Context, of target, was digest.Digest, gone, settled bool) error {
	// The order matters: a change of ours leaves the outbox after the stream has it, and the watch shows it later still.
	if untold, err := s.changePending(of); err != nil {
		return err
	} else if untold || s.unseen(of) {
		return errNewer
	}
	stream, _ := s.streams.Get(nameOf(of.repo))
	there, is := stream.tags[of.tag]
	here, err := s.Meta.ResolveTag(of.repo, of.tag)
	if !is && !gone || err == nil && here.Digest == there {
		return nil
	}
	if settled {
		// A change that the cluster refused gives way only if the stream was seen to move afterwards.
		if refused, err := s.Meta.Refused(of.repo, of.tag); refused != "" || err != nil {
			return err
		}
	}
	f := meta.FollowTag{Repo: of.repo, Tag: of.tag, Digest: there, Was: was, Actor: actor}
	err = s.Meta.FollowTag(ctx, f)
	if is && errors.Is(err, meta.ErrNotFound) { // the repository does not have the image
		if f.From, err = giver(ctx, s.Cluster, of); err != nil {
			return err
		}
		if err = s.Meta.FollowTag(ctx, f); errors.Is(err, meta.ErrNotFound) {
			s.imports(of)
			return nil
		}
	}
	var immutable *meta.ImmutableError
	switch {
	case errors.As(err, &immutable):
		s.Log.WarnContext(ctx, "immutable tag does not follow its image stream", "repo", of.repo, "tag", of.tag, "err", err)
	case is && errors.Is(err, meta.ErrConflict):
		return errNewer
	case errors.Is(err, meta.ErrConflict), errors.Is(err, meta.ErrNotFound): // the tag was changed or deleted here, too
	case err != nil:
		return err
	default:
		s.Metrics.followed.Inc()
	}
	return nil
}

// changePending reports whether a change of a tag is on its way to the stream. That includes a change that is aside
// only because its attempts fail: the stream may show an older change of ours, whose answer was lost.
func (s *Syncer) changePending(of target) (bool, error) {
	if waits, err := s.Meta.Untold(of.repo, of.tag); waits || err != nil {
		return waits, err
	}
	problem, err := s.Meta.Refused(of.repo, of.tag)
	return failing(problem), err
}

// unseen reports whether the watch has not shown our own change of a tag yet.
func (s *Syncer) unseen(of target) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	p, is := s.posted[of]
	if is && time.Since(p.at) > unseenMax {
		delete(s.posted, of)
		return false
	}
	return is
}
