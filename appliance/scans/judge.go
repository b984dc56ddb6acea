package scans

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"reflect"
	"slices"
	"time"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

const (
	// judgeEvery is how often images without a pass are judged if nothing changes, because a clock may be corrected.
	judgeEvery = time.Minute
	// The pause between a change of the metadata and the next judgement is within these limits. New results end it.
	judgePauseMin, judgePauseMax = 200 * time.Millisecond, 5 * time.Second
	// hurriedMax is how many of the waiting images are scanned before all others.
	hurriedMax = 32
)

// A judge turns results into verdicts (ADR 197). It has a goroutine of its own, so an exception takes effect while a
// round reads a large layer, and while scans are paused.
type judge struct {
	*Service
	grounds grounds
	failed  map[image]storedFailure // on these grounds; saves reading their findings again
}

// grounds is all that can change the verdict of an image whose layers are read.
type grounds struct {
	policy    scan.Policy
	allowlist []allowlistEntry
	database  database
	matched   time.Time
	stale     bool
}

type storedFailure struct {
	variant uint32 // of its result
	text    string
}

// run runs on every node until ctx ends. Without a gate it waits for [Service.ObjectsChanged], and uses no timer.
func (j *judge) run(ctx context.Context) {
	for failing := false; ctx.Err() == nil; {
		changed, start := j.Meta.Changed(), time.Now()
		gated, err := j.round(ctx)
		if err != nil && !failing && ctx.Err() == nil {
			j.Log.WarnContext(ctx, "cannot update the gate", "err", datadir.NamedError(err))
		}
		switch failing = err != nil; {
		case failing:
			sleep(ctx, j.wakeJudge, nil, 0, time.After(retryMin))
		case gated:
			pause := min(max(surveyShare*time.Since(start), judgePauseMin), judgePauseMax)
			sleep(ctx, j.wakeJudge, changed, pause, time.After(judgeEvery))
		default:
			sleep(ctx, j.wakeJudge, nil, 0, nil)
		}
	}
}

// round finishes a change of the gate that a crash has interrupted. On the scanning node, it then stores new verdicts.
func (j *judge) round(ctx context.Context) (gated bool, err error) {
	if err := admission.SyncGate(ctx, j.Meta, j.upstreams()); err != nil {
		return false, err
	}
	if gate, err := j.Meta.Gate(); err != nil || len(gate) == 0 {
		return false, err
	}
	verdicts, err := j.newVerdicts()
	if errors.Is(err, api.ErrNoScanner) { // it was deleted a moment ago
		return true, nil
	}
	if err := errors.Join(err, j.Meta.SetVerdicts(ctx, verdicts)); err != nil {
		return true, err
	}
	for _, v := range verdicts {
		j.Log.InfoContext(ctx, "image judged", "repo", v.Repo, "digest", v.Digest, "passed", v.Failure == "",
			"reason", v.Failure)
	}
	return true, nil
}

// newVerdicts returns the verdicts that differ from the stored ones, even beside an error about other images.
func (j *judge) newVerdicts() (all []meta.Verdict, err error) {
	if _, here, err := j.duty(); !here {
		return nil, err
	}
	unpassed, err := j.unpassed()
	if err != nil || len(unpassed) == 0 {
		return nil, err
	}
	// The Scanner and the database are read after the images. So no image passes by a rule from before its push.
	spec, err := j.Spec()
	if err != nil || spec.Gate == nil {
		return nil, err
	}
	e, done := j.store.acquireNewest()
	defer done()
	r := &reportBuilder{service: j.Service, now: j.Now(), resultSet: e}
	r.ScanState = j.state(spec, e, false)
	j.hurry(e, unpassed)
	if !j.isCurrent(e, spec) {
		return nil, nil
	}
	if err := r.prepare(spec, &j.gateAllowlist); err != nil {
		return nil, err
	}
	return j.judgeAll(r, spec, unpassed)
}

// unpassed returns the manifests that need a verdict.
func (j *judge) unpassed() ([]meta.Unpassed, error) {
	gated, err := j.Meta.Unpassed()
	if err != nil {
		return nil, err
	}
	standIns, err := admission.UnpassedStandIns(j.Meta.DB, j.upstreams())
	return append(gated, standIns...), err
}

func (j *judge) upstreams() admission.Upstreams {
	if j.Upstreams == nil {
		return maps.All(map[string]resource.Upstream(nil))
	}
	return j.Upstreams()
}

// isCurrent reports whether results are good for a verdict. A pass is final, so images wait for the match of a new
// database, even if that has failed so far. Only a database that is missing or corrupt leaves the previous one in use.
func (j *judge) isCurrent(e *resultSet, spec resource.ScannerSpec) bool {
	if e.Database.Layer == "" || e.Version != j.Version {
		return false
	}
	next, err := j.tagged(spec)
	unusable := err != nil || errors.Is(j.failures.last(next.task()), scan.ErrDatabase)
	return unusable || next.Layer == e.Database.Layer
}

// hurry lets the newest images without a result be scanned next, because a pull may be waiting for them.
func (j *judge) hurry(e *resultSet, unpassed []meta.Unpassed) {
	pending := slices.DeleteFunc(slices.Clone(unpassed), func(u meta.Unpassed) bool {
		entry, _ := e.lookUp(image{u.Repo, u.Digest})
		return entry != nil || u.Failure != ""
	})
	slices.SortFunc(pending, func(a, b meta.Unpassed) int { return b.Pushed.Compare(a.Pushed) })
	for _, u := range pending[:min(len(pending), hurriedMax)] {
		j.await(image{u.Repo, u.Digest})
	}
}

// judgeAll returns the first error, but continues, so that one unreadable image lets no other one wait.
func (j *judge) judgeAll(
	r *reportBuilder, spec resource.ScannerSpec, unpassed []meta.Unpassed,
) (all []meta.Verdict, first error) {
	now := grounds{spec.Gate.Policy(), r.allowlist.all, r.resultSet.Database, r.resultSet.Matched, r.Database.Stale}
	if !reflect.DeepEqual(now, j.grounds) {
		j.grounds, j.failed = now, map[image]storedFailure{}
	}
	for _, u := range unpassed {
		failure, known, err := j.judgeImage(r, image{u.Repo, u.Digest})
		if err != nil && !meta.Absent(err) {
			first = cmp.Or(first, err)
		}
		isNew := failure == "" || failure != u.Failure
		if known && isNew {
			all = append(all, meta.Verdict{Repo: u.Repo, Digest: u.Digest, Failure: failure})
		}
	}
	return all, first
}

// judgeImage returns why a platform fails, or "" if it passes. known is false if it must wait.
func (j *judge) judgeImage(r *reportBuilder, i image) (failure string, known bool, err error) {
	entry, _ := r.resultSet.lookUp(i)
	if entry == nil {
		return "", false, nil
	}
	if entry.Variant != 0 {
		// An allowed gap must not pass the image of a cache whose layers are still on their way.
		if c, err := j.imageLayersOf(i); err != nil || c.variant != entry.Variant || len(c.claimed) > 0 {
			return "", false, err
		}
	}
	if last, is := j.failed[i]; is && last.variant == entry.Variant {
		return last.text, true, nil
	}
	if failure, err = r.failureOf(i, j.grounds.policy); failure != "" {
		j.failed[i] = storedFailure{entry.Variant, failure}
	}
	return failure, err == nil, err
}
