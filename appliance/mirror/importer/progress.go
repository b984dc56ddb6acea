package importer

import (
	"context"
	"encoding/json"
	"sync"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/wait"
)

const (
	progressEvery = 200 * time.Millisecond // the shortest pause between two progress reports
	progressRate  = 40_000                 // in bytes per second; a long report makes the pause longer
	// progressImages is how many of the latest images a report has, and progressLacking limits its new failures.
	progressImages  = 20
	progressLacking = 100
)

// A progressFeed sums up the transfers of a job, and reports their progress. No transfer waits for the reader. It is
// safe for concurrent use. A nil feed ignores add and count.
type progressFeed struct {
	mu      sync.Mutex // guards the rest
	next    api.ImportReport
	changed bool // since the last report
}

// start calls send after changes, until stop returns. send is never called concurrently, and may be nil.
func (f *progressFeed) start(ctx context.Context, send func(api.ImportReport)) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var sending sync.WaitGroup
	sending.Go(func() { // ended by stop
		for pause := progressEvery; send != nil && wait.For(ctx, pause); {
			pause = progressEvery
			if r, changed := f.take(); changed {
				send(r)
				text, _ := json.Marshal(r) // a report has only texts and numbers
				pause = max(pause, time.Duration(len(text))*time.Second/progressRate)
			}
		}
	})
	return func() {
		cancel()
		sending.Wait()
	}
}

// take returns the next report. Each line of NewLacking is in only one report.
func (f *progressFeed) take() (r api.ImportReport, changed bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	r, changed = f.next, f.changed
	r.Images = append([]api.ImportedImage{}, r.Images...) // not null in JSON

	n := min(len(r.NewLacking), progressLacking)
	r.NewLacking, f.next.NewLacking = r.NewLacking[:n:n], r.NewLacking[n:]
	f.next.Waiting = ""
	f.changed = len(f.next.NewLacking) > 0
	return r, changed
}

// bytes returns the bytes of all transfers that came and that are to come.
func (f *progressFeed) bytes() (came, total int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.next.Bytes, f.next.TotalBytes
}

func (f *progressFeed) change(edit func(*api.ImportReport)) {
	if f == nil {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	edit(&f.next)
	f.changed = true
}

func (f *progressFeed) add(found *findings) {
	f.change(func(r *api.ImportReport) {
		r.Done += len(found.images)
		r.Images = append(r.Images, found.images...)
		r.Images = r.Images[max(0, len(r.Images)-progressImages):]
		r.NewLacking = append(r.NewLacking, found.lacking...)
	})
}

func (f *progressFeed) count(came, total int64) {
	f.change(func(r *api.ImportReport) {
		r.Bytes += came
		r.TotalBytes += total
	})
}

// waits implements the Waits of a [remote.Job].
func (f *progressFeed) waits(why error, pause time.Duration) {
	if pause >= remote.NotablePause {
		f.change(func(r *api.ImportReport) { r.Waiting = why.Error() })
	}
}
