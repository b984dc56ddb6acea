package scans

import (
	"context"
	"slices"
)

// A pass is final, so the judge needs results from the newest database. But these are published only when all images
// are matched, which takes minutes in a large registry. Meanwhile the judge reads a preview: a result set from the new
// database that has only the last images that have overtaken. If the judge misses an image there, it awaits the image,
// and so finds it in the next preview. Queries never see a preview, and a restart drops it.

// acquireNewest is like acquire, but returns the preview if there is one.
func (s *store) acquireNewest() (e *resultSet, done func()) {
	e, done = s.acquire()
	if s.preview != nil {
		return s.preview, done
	}
	return e, done
}

// setPreview replaces the preview. next may be nil.
func (r *scanRound) setPreview(next *resultSet) {
	r.store.mu.Lock()
	defer r.store.mu.Unlock()
	if r.store.preview != nil {
		discard(r.store.preview.segments...)
	}
	r.store.preview = next
	signal(r.wakeJudge)
}

// renewPreview matches images with the database of the preview, if there is one. It skips images without a result,
// because their layers are not read yet.
func (r *scanRound) renewPreview(ctx context.Context, images []image) error {
	last := r.store.preview
	if last == nil || !r.store.has(last.Database) {
		return nil
	}
	var read []image
	for _, i := range images {
		if entry, _ := r.resultSet.lookUp(i); entry != nil && !slices.Contains(read, i) {
			read = append(read, i)
		}
	}
	if len(read) == 0 {
		return nil
	}
	segment, err := r.match(ctx, &matchBatch{service: r.Service, images: read}, last.Database)
	if err != nil {
		return err
	}
	r.stopAwaiting(read)
	r.setPreview(last.replacing(0, len(last.segments), segment, nil))
	return nil
}
