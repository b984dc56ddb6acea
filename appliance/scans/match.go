package scans

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"skerry.dev/skerry/appliance/scans/results"
	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/meta"
)

// mergeMax is the size from which a segment is not matched again while a client waits.
const mergeMax = 64

var (
	errResults   = errors.New("the worker has not sent one result for each image")
	errInventory = errors.New("a stored list of packages is missing or corrupt, so its layer will be read again")
)

// matchAll replaces all results, and removes the files that no image needs. It reads no layer.
func (r *scanRound) matchAll(ctx context.Context, d database) error {
	all, err := r.platforms(ctx, nil, func(image) bool { return true })
	if err != nil {
		return err
	}
	b := &matchBatch{service: r.Service, images: all}
	err = r.match(ctx, b, &resultSet{Database: d, Version: r.Version, Matched: r.Now()})
	if errors.Is(err, scan.ErrDatabase) && d.Layer != r.resultSet.Database.Layer {
		r.failures.record(d.task(), err)
		return nil // the previous database still serves new images
	}
	if err != nil {
		return err
	}
	r.store.keepOnly(d)
	slices.Sort(b.files)
	r.store.sweep(layersDir, func(name string) bool {
		_, needed := slices.BinarySearch(b.files, nameHash(name))
		return needed
	})
	r.Log.InfoContext(ctx, "images matched", "images", r.resultSet.segments[0].Len(), "database", d.Layer)
	return nil
}

// matchNew adds results. It includes the images of the newest segments unless these are much larger, so the number of
// segments, and of matches for each image, grows only with the logarithm of the number of images.
func (r *scanRound) matchNew(ctx context.Context, ready []image) error {
	urgent := slices.Contains(r.urgent, ready[0])
	next := *r.resultSet
	kept := len(next.segments)
	for size := len(ready); kept > 0; kept-- {
		last := next.segments[kept-1].Len()
		if last > 2*size || urgent && last >= mergeMax {
			break
		}
		size += last
	}
	next.segments = slices.Clone(next.segments[:kept])
	repos, known := r.resultSet.repositoriesOf(r.resultSet.segments[kept:])
	isReady := map[image]bool{}
	for _, i := range ready {
		isReady[i] = true
		if known {
			repos = append(repos, i.repo)
		}
	}
	repos = distinct(repos)
	all, err := r.platforms(ctx, repos, func(i image) bool {
		_, at := r.resultSet.lookUp(i)
		return isReady[i] || at >= kept
	})
	if err != nil {
		return err
	}
	b := &matchBatch{service: r.Service, images: all, repos: repos}
	if err := r.match(ctx, b, &next); err != nil {
		return err
	}
	pending := len(b.sent) - r.resultSet.segments[kept].Len()
	if pending > b.unread {
		return errInventory
	}
	r.more = r.more || pending > 0
	return nil
}

// match adds a segment with the images of b to next, and publishes it.
func (r *scanRound) match(ctx context.Context, b *matchBatch, next *resultSet) error {
	d := next.Database
	if d.Layer != "" && !r.store.has(d) {
		if err := r.unpack(ctx, d); err != nil {
			return err
		}
	}
	room, err := r.room()
	if err != nil {
		return err
	}
	segment, err := results.Write(r.store.path(resultsDir), room, func(w *results.Writer) error {
		return b.run(ctx, w, scan.MatchJob{
			Database: r.store.pathOf(d, ""), Inventories: r.store.path(layersDir), Now: r.Now(),
			Awaited: true, // a gate may start to wait at any time
		})
	})
	if errors.Is(err, scan.ErrDatabase) { // the file may have been damaged here
		r.store.drop(d)
	}
	if err != nil {
		return fmt.Errorf("match images: %w", err)
	}
	next.addSegment(segment, b.repos)
	if err := r.store.publish(next); err != nil {
		segment.Close()
		return errors.Join(err, os.RemoveAll(segment.Dir))
	}
	r.resultSet = next
	r.matched += segment.Len()
	return nil
}

// A matchBatch sends images to the worker, and assigns the results to them.
type matchBatch struct {
	service *Service
	images  []image
	repos   []meta.RepoName // in which the images were searched; nil means all

	mu       sync.Mutex // guards the rest, because the worker takes the images in another goroutine
	sent     []sentImage
	received int
	unread   int      // the sent images with a layer that has no inventory, for example because it has just arrived
	files    []uint32 // the nameHash of each file that the images need
	err      error
}

type sentImage struct {
	*image
	variant uint32
}

// nameHash stands for the name of a file. If two names have the same hash, a file is only kept too long.
func nameHash(file string) uint32 { return crc32.ChecksumIEEE([]byte(filepath.Base(file))) }

func (b *matchBatch) run(ctx context.Context, w *results.Writer, job scan.MatchJob) error {
	if len(b.images) == 0 {
		return nil
	}
	job.Images = func(yield func(scan.Image) bool) {
		for at := range b.images {
			if c, ok := b.send(&b.images[at]); ok && !yield(c) {
				return
			}
		}
	}
	err := b.service.Worker.Match(ctx, job, func(record scan.Record) error {
		switch {
		case record.Vulnerability != nil:
			return w.Vulnerability(record.Vulnerability)
		case record.Package != nil:
			return w.Package(record.Package)
		}
		return b.receive(w, record.Result)
	})
	b.mu.Lock()
	defer b.mu.Unlock()
	if err == nil && b.received != len(b.sent) {
		err = errResults
	}
	return cmp.Or(b.err, err)
}

// send prepares an image for the worker. It returns false after an error, or if the image was deleted meanwhile.
func (b *matchBatch) send(i *image) (scan.Image, bool) {
	c, err := b.service.imageLayersOf(*i)
	if err == nil {
		err = c.createProofs()
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if err != nil {
		if !meta.Absent(err) {
			b.err = err
		}
		return c.Image, false
	}
	b.sent = append(b.sent, sentImage{i, c.variant})
	if len(c.unread) > 0 {
		b.unread++
	}
	for _, l := range c.Layers {
		b.files = append(b.files, nameHash(cmp.Or(l.Earlier, b.service.store.inventory(l.Digest))))
	}
	for _, file := range c.proofs {
		b.files = append(b.files, nameHash(file))
	}
	return c.Image, true
}

func (b *matchBatch) receive(w *results.Writer, result *scan.Result) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if result == nil || b.received == len(b.sent) || b.sent[b.received].digest != result.Digest {
		return errResults
	}
	to := b.sent[b.received]
	b.received++
	return w.Result(to.key(), to.variant, result)
}
