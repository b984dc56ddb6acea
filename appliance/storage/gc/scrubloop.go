package gc

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta/record"
)

// scrubRateMin, in bytes per second, lets a scrub of few blobs end early instead of taking its whole period.
const scrubRateMin = 4 << 20

// A scrubState is the progress of the scheduled scrub. It is kept in the data directory, so that a node that is
// restarted often still completes a pass. For a bucket it is kept in the metadata, so that a new leader continues where
// the last one stopped.
type scrubState struct {
	After digest.Digest `json:"after,omitempty"` // the last blob of a pass that has not ended
	Done  time.Time     `json:"done"`            // when the last pass ended, or the first could have begun
}

// scrubRetry is the pause after a pass has failed. It is also how often a pass saves its progress, and how often a node
// checks whether it must take over a pass.
const scrubRetry = 10 * time.Minute

// errClosed ends a pass because its maintenance window is over.
var errClosed = errors.New("the maintenance window is over")

// errElsewhere ends a pass because another node has taken over the scrub of the bucket.
var errElsewhere = errors.New("another node continues the scrub")

// scrubKind is the kind of the metadata record with the scrubState of a bucket.
const scrubKind record.Kind[scrubState] = "ScrubState"

// wait returns how long to wait for the next pass. It returns 0 if a pass is unfinished.
func (s scrubState) wait(now time.Time, pause time.Duration) time.Duration {
	if s.After != "" {
		return 0
	}
	return s.Done.Add(pause).Sub(now)
}

// beyond reports whether s is further than t.
func (s scrubState) beyond(t scrubState) bool {
	if s.Done.Equal(t.Done) {
		return s.After > t.After
	}
	return s.Done.After(t.Done)
}

// scrubLoop verifies every blob once per ScrubPeriod until ctx ends. It limits the rate so that a pass takes half of
// the period. It works only in the maintenance windows, and is faster if they are short.
func (g *Collector) scrubLoop(ctx context.Context) error {
	pause := func(c config.Config) time.Duration { return c.ScrubPeriod / 2 }
	state := g.readScrubState(ctx)
	now := time.Now()
	least := time.Duration(0)
	elsewhere := func() bool { return !g.Storage.MaintainsBlobs() }
	for {
		g.metrics.scrub.success.Set(float64(state.Done.Unix()))
		g.results.scrubbedAt(now.Add(state.Done.Sub(now))) // monotonic, so that a step of the clock changes no age
		if !g.Live.Wait(ctx, func(c config.Config) time.Duration { return max(least, state.wait(now, pause(c))) }) ||
			!g.awaitWindow(ctx, "scrub", elsewhere) {
			return nil
		}
		least = 0
		if last := g.readScrubState(ctx); last.beyond(state) { // another node has made progress
			state, now = last, time.Now()
			continue
		}
		if !g.Storage.MaintainsBlobs() { // another node scrubs the bucket
			least = min(scrubRetry, pause(g.Live.Now()))
			now = time.Now()
			continue
		}
		if err := g.scrubSlowly(ctx, &state); err != nil && !errors.Is(err, errClosed) && ctx.Err() == nil {
			g.Log.WarnContext(ctx, "scrub stopped", "err", err)
			g.results.scrub.record(false, &err)
			least = min(scrubRetry, pause(g.Live.Now()))
		}
		now = time.Now()
	}
}

// scrubSlowly makes a pass, or continues an unfinished one. It updates state, and saves it.
func (g *Collector) scrubSlowly(asked context.Context, state *scrubState) error {
	stats, err := g.Meta.Stats()
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancelCause(asked)
	defer stop(nil)
	cfg := g.Live.Now()
	rate := max(scrubRateMin, int64(float64(stats.BlobBytes)/(cfg.ScrubPeriod/2).Seconds()/cfg.Maintenance().Share()))
	noted, checked := time.Now(), time.Now()
	pass := scrubPass{files: g.Storage.Blobs.All, after: state.After}
	_, err = g.scrub(ctx, pass, api.ScrubRequest{BytesPerSecond: rate},
		func(_ api.ScrubReport, last digest.Digest) {
			if time.Since(checked) > windowPoll {
				checked = time.Now()
				if g.Live.Now().Maintenance().Wait(g.Cluster.Clock.Now()) > 0 {
					stop(errClosed)
				}
			}
			state.After = last
			if time.Since(noted) > scrubRetry {
				noted = time.Now()
				g.writeScrubState(asked, *state)
				if !g.Storage.MaintainsBlobs() {
					stop(errElsewhere)
				}
			}
		})
	if err == nil {
		*state = scrubState{Done: time.Now()}
	}
	g.writeScrubState(asked, *state)
	if cause := context.Cause(ctx); err != nil && cause != nil {
		err = cause
	}
	return err
}

// readScrubState reads the progress of an earlier process. If the record is unreadable, the scrub starts from the
// beginning, which only costs time.
func (g *Collector) readScrubState(ctx context.Context) (s scrubState) {
	b, err := g.scrubNote()
	if err == nil {
		err = json.Unmarshal(b, &s)
	}
	if err != nil || s.Done.After(time.Now()) {
		s = scrubState{Done: time.Now()}
		g.writeScrubState(ctx, s)
	}
	return s
}

// scrubNote reads the saved progress.
func (g *Collector) scrubNote() ([]byte, error) {
	if g.Storage.Bucket == nil {
		return os.ReadFile(g.Dir.Join(datadir.Scrub))
	}
	r, err := scrubKind.Stored(g.Meta.DB, "", resource.SingleName)
	return r.Doc, err
}

// writeScrubState saves the progress. A failure is only logged, because it just costs time.
func (g *Collector) writeScrubState(ctx context.Context, s scrubState) {
	b, err := json.Marshal(s)
	switch {
	case err != nil:
	case g.Storage.Bucket == nil:
		err = g.Dir.Write(datadir.Scrub, string(b)+"\n")
	default:
		err = scrubKind.Put(ctx, g.Meta, "", resource.SingleName, s)
	}
	if err != nil && ctx.Err() == nil {
		g.Log.WarnContext(ctx, "scrub progress not saved", "err", err)
	}
}
