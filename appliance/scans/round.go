package scans

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

const (
	// readTime is how long a round reads layers before it publishes results.
	readTime = 10 * time.Second
	// bulkMin is the number of matched images that leave megabytes of garbage, which an idle node would keep.
	bulkMin = 1000
	// matchEvery is the greatest age of a match, because releases reach their end of life without a new database.
	matchEvery = 24 * time.Hour
)

var errPreempted = errors.New("a client waits for another read")

// A scanRound brings the results up to date, or nearer to that. The first round starts from the metadata and the
// files, so the recovery after a crash needs no code of its own. Later ones skip finished repositories; see survey.
type scanRound struct {
	*Service
	spec      resource.ScannerSpec
	resultSet *resultSet
	urgent    []image // that clients wait for

	surveyTime  time.Duration
	earliestEnd time.Time // see scanImages
	matched     int       // images
	more        bool      // work is left that can start now

	// These fields let new images overtake a job; see overtake.go.
	nextLook   time.Time
	overtaking bool          // the round scans such images now
	overtook   []image       // those that have got a result
	reading    digest.Digest // the layer that the job reads
	reserved   int           // so many segments must keep their positions, because the job replaces some of them
}

// scan runs one round, unless scans are paused. gather is the pause that keeps the cost of further rounds low.
func (s *Service) scan(ctx context.Context, spec resource.ScannerSpec) (gather time.Duration, more bool) {
	if !s.failures.due(task{}) && !s.news(spec) {
		return gatherTime, false
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r := &scanRound{Service: s, spec: spec, resultSet: s.store.published(), nextLook: time.Now().Add(lookEvery)}
	s.mu.Lock()
	s.abort = cancel
	select {
	case <-s.wake: // this round serves the waiting clients; Run reads the Scanner again afterwards
		r.more = true
	default:
	}
	r.urgent = slices.Clone(s.awaited)
	s.mu.Unlock()

	start := time.Now()
	err := r.run(ctx)
	if ctx.Err() != nil {
		return gatherTime, false
	}
	if r.matched >= bulkMin {
		debug.FreeOSMemory()
	}
	if noRoom(err) {
		s.store.keepOnly(r.resultSet.Database)
		s.store.drop(r.resultSet.Database)
	}
	s.failures.record(task{}, err)
	if err != nil {
		s.Log.WarnContext(ctx, "scans are paused", "err", datadir.NamedError(err))
	} else if !r.more {
		s.failures.forgetDue(start)
	}
	return min(max(gatherTime, surveyShare*r.surveyTime), gatherMax), r.more
}

// news reports whether the tag has a database that no round has seen. It may end a pause.
func (s *Service) news(spec resource.ScannerSpec) bool {
	d, err := s.tagged(spec)
	return err == nil && d.Layer != s.seen
}

func noRoom(err error) bool { return errors.Is(err, scan.ErrRoom) || datadir.NoRoom(err) }

// room returns the bytes that the next step may write, or why scans must pause.
func (s *Service) room() (int64, error) {
	room, err := s.Room()
	if err == nil && room <= 0 {
		err = scan.ErrRoom
	}
	return room, err
}

func (r *scanRound) run(ctx context.Context) error {
	tagged, _ := r.tagged(r.spec) // queries report the error
	r.seen = tagged.Layer
	if _, err := r.room(); err != nil {
		return err
	}
	if err := r.store.prepare(); err != nil {
		return err
	}
	d, err := r.chooseDatabase(ctx)
	if err != nil {
		return err
	}
	if r.outdated(d) {
		if err := r.matchAll(ctx, d); err != nil {
			return err
		}
	}
	waiting, err := r.pendingImages(ctx)
	if err != nil {
		return err
	}
	return r.scanImages(ctx, waiting)
}

// scanImages scans some of the images. Each waiting client and each change of an object asks for a new round, but in a
// large registry the survey of a round takes seconds. If rounds ended at once, they would do nothing but surveys. So a
// round first works for longer than its survey took, and awaited images overtake meanwhile.
func (r *scanRound) scanImages(ctx context.Context, waiting []image) error {
	r.earliestEnd = time.Now().Add(lookShare * r.surveyTime)
	for {
		ready, rest, err := r.readImages(ctx, waiting)
		if err == nil && len(ready) > 0 {
			err = r.matchNew(ctx, ready)
		}
		if err != nil {
			return err
		}
		if len(ready) == 0 || r.mayEnd() {
			r.more = r.more || len(rest) > 0
			return nil
		}
		waiting = rest
	}
}

func (r *scanRound) mayEnd() bool { return !time.Now().Before(r.earliestEnd) }

// outdated reports whether all images need a new match.
func (r *scanRound) outdated(d database) bool {
	e := r.resultSet
	return d.Layer != e.Database.Layer || e.Version != r.Version || r.Now().Sub(e.Matched).Abs() >= matchEvery ||
		d.Layer != "" && !exists(r.store.pathOf(d, scan.IDsFile))
}

// readImages reads the layers of images, and returns the images that can be matched now. It stops early if results
// should be published, and returns the rest.
func (r *scanRound) readImages(ctx context.Context, waiting []image) (ready, rest []image, err error) {
	end := time.Now().Add(max(readTime, surveyShare*r.surveyTime))
	for at, i := range waiting {
		urgent := slices.Contains(r.urgent, i)
		enough := len(ready) == r.batchMax || time.Now().After(end)
		delaysClient := !urgent && r.isAwaited(ready)
		if publishNow := enough || delaysClient; publishNow && len(ready) > 0 {
			return ready, waiting[at:], nil
		}
		complete, err := r.readImage(ctx, i, urgent)
		if errors.Is(err, errPreempted) {
			return ready, waiting[at:], nil
		}
		if err != nil && !meta.Absent(err) {
			return nil, nil, err
		}
		if complete {
			ready = append(ready, i)
		}
	}
	return ready, nil, nil
}

// isAwaited reports whether a client waits for these images, or for one that this round does not know.
func (r *scanRound) isAwaited(ready []image) bool {
	hasUrgent := len(ready) > 0 && slices.Contains(r.urgent, ready[0])
	woken := len(r.wake) > 0 && r.mayEnd()
	return hasUrgent || woken
}

// readImage reports whether each layer has an inventory now, or is lost. A layer that fails delays only its images.
func (r *scanRound) readImage(ctx context.Context, i image, urgent bool) (complete bool, err error) {
	c, err := r.imageLayersOf(i)
	if err != nil {
		return false, err
	}
	if r.reading != "" && slices.ContainsFunc(c.Layers, func(l scan.Layer) bool { return l.Digest == r.reading }) {
		return false, nil // the image cannot overtake the read of its own layer
	}
	for _, layer := range c.unread {
		if err := r.readLayer(ctx, layer, urgent); err != nil {
			return false, err
		}
		if err := r.failures.last(task{layer: layer.Digest}); err != nil && !errors.Is(err, blobstore.ErrNotFound) {
			return false, nil
		}
	}
	return true, nil
}

// readLayer records the outcome in r.failures. It returns an error only if the round must end.
func (r *scanRound) readLayer(ctx context.Context, layer meta.Blob, urgent bool) error {
	t := task{layer: layer.Digest}
	if !r.failures.due(t) || exists(r.store.inventory(layer.Digest)) { // an image can have a layer twice
		return nil
	}
	room, err := r.room()
	if err != nil {
		return err
	}
	job := scan.ReadJob{
		Layer: r.blob(layer.Digest, layer.Size), Inventories: r.store.path(layersDir), Room: room,
		Awaited: urgent || len(r.wake) > 0 || r.preempted == layer.Digest, // so that clients cannot starve a large layer
	}
	reading, preempt := context.WithCancel(ctx)
	defer preempt()
	var givesWay context.CancelFunc
	if !job.Awaited {
		givesWay = preempt
	}
	previous := r.swapPreempt(givesWay)
	defer func() { r.swapPreempt(previous) }()
	if urgent || r.overtaking {
		err = r.Worker.Read(reading, job)
	} else {
		r.reading = layer.Digest
		err = r.whileOvertaking(ctx, func() error { return r.Worker.Read(reading, job) })
		r.reading = ""
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if reading.Err() != nil {
		r.preempted = layer.Digest
		return errPreempted
	}
	if err != nil {
		err = fmt.Errorf("layer %s: %w", layer.Digest, err)
		r.Log.WarnContext(ctx, "cannot scan a layer", "err", datadir.NamedError(err))
	}
	r.failures.record(t, err)
	return nil
}
