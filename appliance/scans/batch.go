package scans

import (
	"cmp"
	"context"
	"errors"
	"hash/crc32"
	"path/filepath"
	"sync"

	"skerry.dev/skerry/appliance/scans/results"
	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/meta"
)

var errResults = errors.New("the worker has not sent one result for each image")

// A matchBatch sends images to the worker, and assigns the results to them.
type matchBatch struct {
	service *Service
	images  []image
	long    bool // new images may overtake the match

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
			if c, ok := b.prepare(&b.images[at]); ok && !yield(c) {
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

// prepare returns an image for the worker. It returns false after an error, or if the image was deleted meanwhile.
func (b *matchBatch) prepare(i *image) (scan.Image, bool) {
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
