package agent

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/sites"
)

// triesMax is how often a temporary failure is repeated before the site reports it. A download also ends after so many
// of them in a row, because then the line is down.
const triesMax = 3

// downloader has the one download that may run, and the failures of earlier ones. It is safe for concurrent use.
type downloader struct {
	mu       sync.Mutex // guards all fields; never held while a download is awaited
	cancel   context.CancelFunc
	done     chan struct{}      // closed when the download has ended; nil if none was started since the last stop
	names    []string           // the rollouts of the download
	failed   bool               // a download has ended without all its images
	cause    error              // the last temporary failure of that download; may be nil
	queue    map[sites.Ref]bool // the images of the download that have no result yet
	failures map[sites.Ref]downloadFailure
	full     map[string]diskShortage // by keyOf
}

// A downloadFailure is why an image has not come.
type downloadFailure struct {
	text  string
	tries int
}

// stop ends the download and waits for it.
func (d *downloader) stop() {
	d.mu.Lock()
	cancel, done := d.cancel, d.done
	d.cancel = nil
	d.done = nil
	d.names = nil
	d.mu.Unlock()
	if done != nil {
		cancel()
		<-done
	}
}

// reset is like stop, and also forgets all failures.
func (d *downloader) reset() {
	d.stop()
	d.mu.Lock()
	defer d.mu.Unlock()
	d.failed, d.cause = false, nil
	d.failures = nil
	d.full = nil
}

func (d *downloader) running() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.names != nil
}

// ended reports once that a download has ended without all its images. cause is its temporary failure, or nil.
func (d *downloader) ended() (failed bool, cause error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	failed, d.failed = d.failed, false
	return failed, d.cause
}

// failure returns why an image cannot be fetched, or "" if it may still come.
func (d *downloader) failure(ref sites.Ref) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	if f := d.failures[ref]; f.tries >= triesMax {
		return f.text
	}
	return ""
}

// haveFailed reports whether an earlier download has failed for one of the images.
func (d *downloader) haveFailed(images []sites.Image) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.ContainsFunc(images, func(i sites.Image) bool { return d.failures[i.Ref()].tries > 0 })
}

func (d *downloader) setQueue(images []sites.Image) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.queue = make(map[sites.Ref]bool, len(images))
	for _, i := range images {
		d.queue[i.Ref()] = true
	}
}

// queued returns the images of the running download that have no result yet.
func (d *downloader) queued() map[sites.Ref]bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return maps.Clone(d.queue)
}

func (d *downloader) shortage(key string) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.full[key].text
}

// scheduleDownload starts a download for the rollouts that have a turn, or ends one that has lost a turn. The caller
// must hold a.mu.
func (a *Agent) scheduleDownload(ctx context.Context, p *reconcilePass) {
	var jobs []*rolloutJob
	var names []string
	for _, j := range p.jobs {
		if p.report.CanFetch && !p.stopped(j) && slices.Contains(a.term.turns, j.Name) && len(j.missing) > 0 {
			jobs = append(jobs, j)
			names = append(names, j.Name)
		}
	}
	d := &a.downloads
	d.mu.Lock()
	busy := d.failed || slices.ContainsFunc(d.names, func(name string) bool { return slices.Contains(names, name) })
	d.mu.Unlock()
	if busy {
		return
	}
	d.stop()
	if len(jobs) == 0 {
		return
	}
	j := jobs[0] // one rollout after the other, so that each gets complete as early as possible
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, other := range jobs[1:] {
		if d.tries(other) < d.tries(j) {
			j = other
		}
	}
	if d.failures == nil {
		d.failures = map[sites.Ref]downloadFailure{}
		d.full = map[string]diskShortage{}
	}
	images := slices.Clone(j.missing)
	slices.SortStableFunc(images, func(a, b sites.Image) int {
		return d.failures[a.Ref()].tries - d.failures[b.Ref()].tries
	})
	a.term.begun[keyOf(j.Rollout)] = true
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	d.cancel = cancel
	d.done = done
	d.names = []string{j.Name}
	d.cause = nil
	go func() { // stop waits for it
		defer close(done)
		ok := a.download(ctx, j, images, p.l.Desired.Spec.Platforms)
		d.mu.Lock()
		d.names, d.failed = nil, !ok && ctx.Err() == nil
		d.mu.Unlock()
		a.requestPass()
	}()
}

// tries returns how often the most promising image of a rollout has failed. So a rollout that fails again and again
// does not keep the others from their downloads. The caller must hold d.mu.
func (d *downloader) tries(j *rolloutJob) int {
	least := d.failures[j.missing[0].Ref()].tries
	for _, i := range j.missing {
		least = min(least, d.failures[i.Ref()].tries)
	}
	if d.full[keyOf(j.Rollout)].text != "" {
		least += triesMax
	}
	return least
}

// download fetches images, several at once, and reports whether all have come.
func (a *Agent) download(ctx context.Context, j *rolloutJob, images []sites.Image, platforms []string) (ok bool) {
	ctx = remote.Job{Restarted: a.downloads.haveFailed(images)}.Begin(ctx)
	if !a.room(ctx, j, images, platforms) {
		return false
	}
	ok, inRow := true, 0
	a.downloads.setQueue(images)
	defer a.downloads.setQueue(nil)
	fetch := func(ctx context.Context, i sites.Image) error { return a.fetch(ctx, j, i, platforms) }
	for i, err := range remote.Overlap(ctx, remote.ImagesMax, images, fetch) {
		if ctx.Err() != nil {
			return false
		}
		a.downloads.record(i.Ref(), err)
		a.requestPass()
		inRow++
		if !remote.Temporary(err) || remote.OfOneObject(err) {
			inRow = 0
		}
		if err != nil {
			ok = false
			a.Log.WarnContext(ctx, "image of a rollout not fetched", "repo", i.Repository, "tag", i.Tag, "err", err)
		}
		if deadStorage := remote.RecordImage(ctx, err); deadStorage != nil || inRow == triesMax {
			break
		}
	}
	return ok
}

// fetch fetches an image, and checks that it is complete. The pass reports the parts that the centre lacks itself.
func (a *Agent) fetch(ctx context.Context, j *rolloutJob, i sites.Image, platforms []string) error {
	failed := a.Line.Fetch(ctx, i, platforms)
	s, err := i.Survey(ctx, a.Meta.DB, a.Disk.Has, platforms)
	if err != nil || s.Lacks == "" {
		return err
	}
	return cmp.Or(failed,
		fmt.Errorf("the centre has not sent its part %s; run skerry rollout show %s there", s.Lacks, j.Name))
}

func (d *downloader) record(ref sites.Ref, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.queue, ref)
	switch tries := d.failures[ref].tries; {
	case err == nil:
		delete(d.failures, ref)
	case remote.Temporary(err):
		d.failures[ref] = downloadFailure{err.Error(), tries + 1}
		d.cause = err
	default:
		d.failures[ref] = downloadFailure{err.Error(), tries + triesMax}
	}
}
