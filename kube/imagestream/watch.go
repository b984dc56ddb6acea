package imagestream

import (
	"maps"
	"slices"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/kube"
	"skerry.dev/skerry/meta"
)

// A dirtyTag marks a tag for comparison. It has the facts that only the watch can know.
type dirtyTag struct {
	serial   int             // rises whenever the tag is marked again
	moved    bool            // the last change in the stream was seen, and was not ours
	gone     digest.Digest   // the last image, if the deletion of the tag was seen
	promoted []promotedImage // a later promotion erases the proof of an earlier one
}

// promotedMax is how many promotions of one tag are remembered.
const promotedMax = 100

// unconfirmedChanges are our changes of a tag of a stream that the watch has not shown yet.
type unconfirmedChanges struct {
	digests []digest.Digest // what the tag names after each, the oldest first; "" after we deleted it
	at      time.Time       // of the last one
}

// unseenMax is how long the watch may take to show our own change.
const unseenMax = time.Minute

// changed is called for each change of a stream. It marks the tags that may differ now.
func (s *Syncer) changed(c kube.Change[stream]) {
	repo, err := meta.ParseRepoName(c.Namespace + "/" + c.Name.Name)
	if err != nil {
		return // no repository can have this name
	}
	var before, now stream
	if c.Before != nil {
		before = *c.Before
	}
	if c.Now != nil {
		now = *c.Now
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for tag, d := range now.tags {
		if d != "" {
			s.presentLocked(tagKey{repo, tag}, before, now, c.Unseen)
		}
	}
	for tag, d := range before.tags {
		if d != "" && now.tags[tag] == "" {
			s.absentLocked(tagKey{repo, tag}, d, c.Unseen)
		}
	}
	s.moved.Add(repo)
}

// presentLocked handles a change of a stream for a tag that has an image afterwards.
func (s *Syncer) presentLocked(of tagKey, before, now stream, unseen bool) {
	d, n := now.tags[of.tag], s.notes[of.repo][of.tag]
	_, unresolved := s.unresolved[of]
	if before.tags[of.tag] != d {
		atStart := unseen && before.tags == nil
		n.moved, n.gone = !s.shownLocked(of, d) && !atStart, ""
	} else if !unseen && !unresolved {
		return
	}
	// One watch shows all streams in the order of their changes. So the source is as the API server has read it.
	p, was := now.promoted[of.tag], before.promoted[of.tag]
	if !unseen && p.generation > was.generation && n.moved && len(n.promoted) < promotedMax {
		if source, _ := s.streams.Get(nameOf(p.from)); p.names(d) || source.tags[meta.Tag(p.tag)] == d {
			n.promoted = append(slices.Clip(n.promoted), promotedImage{from: p.from, digest: d, watched: true})
		}
	}
	s.noteLocked(of, n)
}

// absentLocked handles a change of a stream for a tag that has lost the image was.
func (s *Syncer) absentLocked(of tagKey, was digest.Digest, unseen bool) {
	n := dirtyTag{serial: s.notes[of.repo][of.tag].serial}
	if !s.shownLocked(of, "") && !unseen {
		n.gone = was
	}
	s.noteLocked(of, n)
}

// listed is called after each gap in the watch. The watch will never show our changes of that time, and they may have
// been undone.
func (s *Syncer) listed() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for of := range s.posted {
		s.noteLocked(of, s.notes[of.repo][of.tag])
		s.moved.Add(of.repo)
	}
	clear(s.posted)
	s.relisted.Store(true)
	s.sendable.Notify()
}

func (s *Syncer) noteLocked(of tagKey, n dirtyTag) {
	if s.notes[of.repo] == nil {
		s.notes[of.repo] = map[meta.Tag]dirtyTag{}
	}
	n.serial++
	s.notes[of.repo][of.tag] = n
}

// mark has a tag compared with its stream after a pause.
func (s *Syncer) mark(of tagKey, after time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.noteLocked(of, s.notes[of.repo][of.tag])
	s.moved.AddAfter(of.repo, after)
}

// markStream has all tags of a stream compared.
func (s *Syncer) markStream(repo meta.RepoName) {
	known, _ := s.streams.Get(nameOf(repo))
	for tag := range known.tags {
		s.mark(tagKey{repo, tag}, 0)
	}
}

// notesOf returns a copy of the notes of a stream.
func (s *Syncer) notesOf(repo meta.RepoName) map[meta.Tag]dirtyTag {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.notes[repo])
}

// unmark removes a dirtyTag, unless the tag was marked again in the meantime.
func (s *Syncer) unmark(of tagKey, n dirtyTag) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.notes[of.repo][of.tag].serial == n.serial {
		delete(s.notes[of.repo], of.tag)
	}
	if len(s.notes[of.repo]) == 0 {
		delete(s.notes, of.repo)
	}
}

// deletedThere reports whether the watch has shown the deletion of a tag that has not followed yet.
func (s *Syncer) deletedThere(of tagKey) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.notes[of.repo][of.tag].gone != ""
}

// expect records that we are about to set a tag of a stream to d, or to delete it if d is "". It returns false if the
// stream is so already, and the watch will show nothing.
func (s *Syncer) expect(of tagKey, d digest.Digest) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	var all []digest.Digest
	if p := s.posted[of]; time.Since(p.at) <= unseenMax {
		all = slices.Clone(p.digests)
	}
	if known, _ := s.streams.Get(nameOf(of.repo)); len(all) == 0 && known.tags[of.tag] == d {
		return false
	}
	if len(all) == 0 || all[len(all)-1] != d { // otherwise it is a repetition, because the answer was lost
		all = append(all, d)
	}
	s.posted[of] = unconfirmedChanges{all, time.Now()}
	return true
}

// unexpect records that the last change that was expected has failed.
func (s *Syncer) unexpect(of tagKey) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if p := s.posted[of]; len(p.digests) > 1 {
		s.posted[of] = unconfirmedChanges{p.digests[:len(p.digests)-1], p.at}
		return
	}
	delete(s.posted, of)
}

// shownLocked records that the watch has shown that a tag names d, or is gone if d is "". So it has shown all our
// changes before that, too. It reports whether the change was ours.
func (s *Syncer) shownLocked(of tagKey, d digest.Digest) (ours bool) {
	p := s.posted[of]
	at := slices.Index(p.digests, d)
	rest := p.digests[at+1:]
	if len(rest) == 0 {
		delete(s.posted, of)
	} else {
		s.posted[of] = unconfirmedChanges{rest, p.at}
	}
	return at >= 0 && time.Since(p.at) <= unseenMax
}
