package scans

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"skerry.dev/skerry/appliance/scans/results"
	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/meta"
)

const (
	// mergeMax is the size from which a segment is not matched again while a client waits.
	mergeMax = 64
	// batchMax is the number of images that a round adds, and the size from which a segment is never merged. So the
	// memory of a worker, the size of a segment and the work that a restart repeats do not grow with the registry.
	batchMax = 20_000
)

var errInventory = errors.New("a stored list of packages is missing or corrupt, so its layer will be read again")

// matchAll replaces all results, and removes the files that no image needs. It reads no layer.
func (r *scanRound) matchAll(ctx context.Context, d database) error {
	all, err := r.platforms(ctx, nil, func(image) bool { return true })
	if err != nil {
		return err
	}
	if len(r.resultSet.segments) == 0 { // no result has another database, so images that overtake can use this one
		r.resultSet = &resultSet{Database: d, Version: r.Version}
	}
	next := &resultSet{Database: d, Version: r.Version, Matched: r.Now()}
	files, err := r.fill(ctx, next, all)
	if err == nil {
		err = r.publish(next)
	}
	if err != nil {
		discard(next.segments...)
		r.resultSet = r.store.published()
	}
	if errors.Is(err, scan.ErrDatabase) && d.Layer != r.resultSet.Database.Layer {
		r.failures.record(d.task(), err)
		return nil // the previous database still serves new images
	}
	if err != nil {
		return err
	}
	r.store.keepOnly(d)
	slices.Sort(files)
	r.store.sweep(layersDir, func(name string) bool {
		_, needed := slices.BinarySearch(files, nameHash(name))
		return needed
	})
	r.Log.InfoContext(ctx, "images matched", "images", next.size(), "database", d.Layer)
	return nil
}

// fill adds results to an empty result set. It returns the nameHash of each file that any of the images needs.
func (r *scanRound) fill(ctx context.Context, next *resultSet, all []image) (files []uint32, err error) {
	add := func(b *matchBatch, repos []meta.RepoName) error {
		segment, err := r.match(ctx, b, next.Database)
		if err == nil {
			next.addSegment(segment, repos)
			files = append(files, b.files...)
		}
		return err
	}
	superseded := next.Database.Layer != r.resultSet.Database.Layer || next.Version != r.resultSet.Version
	if superseded && r.spec.Gate != nil {
		r.setPreview(new(*next))
		defer r.setPreview(nil)
	}
	r.overtook = nil
	now, later := r.postpone(all)
	if files, err = r.filesOf(ctx, later); err != nil {
		return nil, err
	}
	for images := range slices.Chunk(now, r.batchMax) {
		if err := add(&matchBatch{service: r.Service, images: images, long: len(all) > mergeMax}, nil); err != nil {
			return nil, err
		}
	}
	if len(r.overtook) > 0 { // their results are only in the previous set, and they must not become pending again
		err = add(&matchBatch{service: r.Service, images: r.overtook}, repositoriesIn(r.overtook))
	}
	return files, err
}

// postpone leaves the images without a result to later rounds, except for one batch. Unlike matchAll, these rounds keep
// their work at a restart.
func (r *scanRound) postpone(all []image) (now, later []image) {
	for _, i := range all {
		if entry, _ := r.resultSet.lookUp(i); entry != nil {
			now = append(now, i)
		} else {
			later = append(later, i)
		}
	}
	batch := min(len(later), r.batchMax)
	return append(now, later[:batch]...), later[batch:]
}

// filesOf returns the nameHash of each file that the images need.
func (r *scanRound) filesOf(ctx context.Context, images []image) ([]uint32, error) {
	if len(images) == 0 {
		return nil, nil
	}
	b := &matchBatch{service: r.Service}
	err := r.whileOvertaking(ctx, func() error {
		for at := 0; at < len(images) && ctx.Err() == nil; at++ {
			b.prepare(&images[at])
		}
		return cmp.Or(b.err, ctx.Err())
	})
	return b.files, err
}

func repositoriesIn(images []image) (repos []meta.RepoName) {
	for _, i := range images {
		repos = append(repos, i.repo)
	}
	return distinct(repos)
}

// matchNew adds results. Their segment replaces the newest segments; see firstMerged.
func (r *scanRound) matchNew(ctx context.Context, ready []image) error {
	first, end := r.firstMerged(ready), len(r.resultSet.segments)
	repos, known := r.resultSet.repositoriesOf(r.resultSet.segments[first:])
	if known {
		repos = distinct(append(repos, repositoriesIn(ready)...))
	}
	isReady := map[image]bool{}
	for _, i := range ready {
		isReady[i] = true
	}
	all, err := r.platforms(ctx, repos, func(i image) bool {
		_, at := r.resultSet.lookUp(i)
		return isReady[i] || at >= first
	})
	if err == nil && !known {
		repos, err = r.changedByMerge(all)
	}
	if err != nil {
		return err
	}
	if !r.overtaking {
		r.reserved = end
		defer func() { r.reserved = 0 }()
	}
	b := &matchBatch{service: r.Service, images: all, long: len(all) > mergeMax && !r.hurries(ready)}
	segment, err := r.match(ctx, b, r.resultSet.Database)
	if err != nil {
		return err
	}
	if err := r.publish(r.resultSet.replacing(first, end, segment, repos)); err != nil {
		discard(segment)
		return err
	}
	pending := len(b.sent) - segment.Len()
	if pending > b.unread {
		return errInventory
	}
	r.more = r.more || pending > 0
	return nil
}

// changedByMerge returns the repositories of the images, and those that lose their results because they are no longer
// scanned. Without this list, the status would count all images again after each merge.
func (r *scanRound) changedByMerge(images []image) ([]meta.RepoName, error) {
	all, err := r.repositories()
	return distinct(append(slices.DeleteFunc(all, r.spec.Scans), repositoriesIn(images)...)), err
}

// hurries reports whether a client may be waiting for the images.
func (r *scanRound) hurries(ready []image) bool {
	return r.overtaking || slices.Contains(r.urgent, ready[0])
}

// firstMerged returns the position of the first segment whose images are matched again with the ready ones. It takes
// the newest segments unless these are much larger. For example, 10 images take the last two of segments with 900, 40
// and 15 images. So the number of small segments, and of matches for each image, grows only with a logarithm.
func (r *scanRound) firstMerged(ready []image) int {
	sizeMax := r.batchMax
	if r.hurries(ready) {
		sizeMax = mergeMax
	}
	first := len(r.resultSet.segments)
	for size := len(ready); first > r.reserved; first-- {
		last := r.resultSet.segments[first-1]
		if last.Len() > 2*size || last.Len() >= sizeMax {
			break
		}
		if r.overtaking && r.resultSet.repos[last] == nil { // all repositories would be searched for its images
			break
		}
		size += last.Len()
	}
	return first
}

// match returns a new segment with the images of b. The caller must publish or discard it.
func (r *scanRound) match(ctx context.Context, b *matchBatch, d database) (segment *results.Segment, err error) {
	if d.Layer != "" && !r.store.has(d) {
		if err := r.unpack(ctx, d); err != nil {
			return nil, err
		}
	}
	room, err := r.room()
	if err != nil {
		return nil, err
	}
	job := scan.MatchJob{
		Database: r.store.pathOf(d, ""), Inventories: r.store.path(layersDir), Now: r.Now(),
		Awaited: true, // a gate may start to wait at any time
	}
	write := func() (err error) {
		segment, err = results.Write(r.store.path(resultsDir), room, func(w *results.Writer) error {
			return b.run(ctx, w, job)
		})
		return err
	}
	if b.long {
		err = r.whileOvertaking(ctx, write)
	} else {
		err = write()
	}
	if errors.Is(err, scan.ErrDatabase) { // the file may have been damaged here
		r.store.drop(d)
	}
	if err != nil {
		return nil, fmt.Errorf("match images: %w", err)
	}
	r.matched += segment.Len()
	return segment, nil
}

// publish puts a result set into force.
func (r *scanRound) publish(next *resultSet) error {
	if err := r.store.publish(next); err != nil {
		return err
	}
	r.resultSet = next
	signal(r.wakeJudge)
	if !r.overtaking { // otherwise a job may have segments that are not published yet
		r.store.keepSegments(next)
	}
	return nil
}
