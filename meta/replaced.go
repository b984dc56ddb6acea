package meta

import (
	"cmp"
	"slices"
	"time"

	"github.com/opencontainers/go-digest"
)

// LooseIn describes the manifests of a repository as [Prune].Held gets them, with [Loose].Replaced. It reads the entire
// repository, and omits the manifests that have a tag.
func (s *Store) LooseIn(repo RepoName) (map[digest.Digest]Loose, error) {
	view, err := s.readRepoView(repo, true)
	if err != nil || view == nil {
		return nil, err
	}
	if err := s.view(view.readReplaced); err != nil {
		return nil, err
	}

	for _, t := range view.tags {
		if len(t.events) > 0 && view.manifests[string(t.events[0].Digest)] != nil {
			view.manifests[string(t.events[0].Digest)].kept = true
		}
	}
	all := map[digest.Digest]Loose{}
	view.heldBy(func(m Loose) bool {
		all[m.Digest] = m
		return false
	})
	return all, nil
}

// readReplaced finds [Loose].Replaced for the manifests that a tag has left.
func (sh *repoView) readReplaced(tx *txn) error {
	var histories [][]tagEventView
	for _, t := range sh.tags {
		histories = append(histories, t.events)
	}
	for _, t := range sh.dropped {
		// These events keep no manifest, so their corruption must not stop the pruner.
		r, _ := parseRepo(t.key[:len(t.key)-len(t.tag)])
		histories = append(histories, readEvents(tx, r, t.tag, func(string, error) {}))
	}

	sh.replaced = map[*manifestView]time.Time{}
	ownTags := imagesWithOwnTags(histories)
	isOnlyName := func(e tagEventView) bool {
		return sh.manifests[string(e.Digest)].exists() && !ownTags[string(e.Digest)]
	}

	var oldestEvents []tagEventView // of the full histories
	for _, events := range histories {
		// The newest event is first, so events[0] has ended the time of events[1].
		for at := 1; at < len(events); at++ {
			if events[at].Change != changeDelete {
				sh.markReplaced(events[at].Digest, time.UnixMilli(events[at-1].Time))
			}
		}

		// If each build also gets a tag of its own, the images without any event are no builds.
		if len(events) >= historyMax && slices.ContainsFunc(events, isOnlyName) {
			oldestEvents = append(oldestEvents, events[len(events)-1])
		}
	}

	if len(oldestEvents) > 0 {
		sh.markOverflow(oldestEvents, sh.withoutEvents(histories))
	}
	return nil
}

// imagesWithOwnTags returns the images in the histories that are not full.
func imagesWithOwnTags(histories [][]tagEventView) map[string]bool {
	images := map[string]bool{}
	for _, events := range histories {
		if len(events) >= historyMax {
			continue
		}
		for _, e := range events {
			images[string(e.Digest)] = true
		}
	}
	return images
}

// markReplaced notes that a tag has left an image, and so its parts.
func (sh *repoView) markReplaced(image []byte, left time.Time) {
	for queue := [][]byte{image}; len(queue) > 0; queue = queue[1:] {
		if m := sh.manifests[string(queue[0])]; m != nil && left.After(sh.replaced[m]) {
			sh.replaced[m] = left
			queue = append(queue, m.children...)
		}
	}
}

// withoutEvents returns the images that no history names, the last pushed first. It omits parts and referrers.
func (sh *repoView) withoutEvents(histories [][]tagEventView) []*manifestView {
	known := map[string]bool{}
	for _, events := range histories {
		for _, e := range events {
			known[string(e.Digest)] = true
		}
	}
	for _, m := range sh.order {
		for _, child := range m.children {
			known[string(child)] = true
		}
	}

	images := slices.DeleteFunc(slices.Clone(sh.order), func(m *manifestView) bool {
		return known[string(m.packed)] || len(m.subject) > 0
	})
	slices.SortStableFunc(images, func(a, b *manifestView) int { return cmp.Compare(b.put, a.put) })
	return images
}

// markOverflow marks the images whose events have dropped out of full histories. Each tag has left them by the time of
// its oldest event. A tag gets no more images than it has lost events, so an older image that never had a tag remains
// unmarked.
func (sh *repoView) markOverflow(oldestEvents []tagEventView, images []*manifestView) {
	slices.SortFunc(oldestEvents, func(a, b tagEventView) int { return cmp.Compare(a.Time, b.Time) })
	for _, oldest := range oldestEvents {
		lost := oldest.generation - 1
		for _, m := range images {
			if lost > 0 && m.put <= oldest.Time && sh.replaced[m].IsZero() {
				sh.markReplaced(m.packed, time.UnixMilli(oldest.Time))
				lost--
			}
		}
	}
}
