package gc

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/objects"
)

// scrubLate is how long after the end of its period a scrub is overdue.
const scrubLate = time.Hour

// taskResults has the last result of each task. It is safe for concurrent use.
type taskResults struct {
	collect, prune, retain, scrub taskResult

	scrubbed         atomic.Pointer[time.Time] // when the last scrub ended; nil until scrubLoop has read that
	retentionWarning atomic.Pointer[string]    // of the last run or preview; nil before the first
}

// of returns the result of a scheduled job.
func (r *taskResults) of(job objects.Job) *taskResult {
	if job == objects.PrunerJob {
		return &r.prune
	}
	return &r.retain
}

// scrubbedAt records the end of a scrub, unless a later one is known.
func (r *taskResults) scrubbedAt(at time.Time) {
	if last := r.scrubbed.Load(); last == nil || at.After(*last) {
		r.scrubbed.Store(&at)
	}
}

// Retained records the result of applying the retention rules, for the schedule and for [Collector.Problems].
func (g *Collector) Retained(ctx context.Context, err error) {
	g.results.retain.record(false, &err)
	if err == nil {
		g.recordRun(ctx, objects.RetentionJob)
	}
}

// RetentionWarned records the warning of a retention run or of its preview. "" clears it.
func (g *Collector) RetentionWarned(warning string) { g.results.retentionWarning.Store(&warning) }

// Problems returns the tasks that have failed. It omits those that this node does not schedule, because no later run
// would clear them.
func (g *Collector) Problems() (all []problem.Problem) {
	r, leading := &g.results, g.Cluster.Leading()
	if leading {
		all = append(r.collect.problems(problem.CollectionFails, "skerry gc"),
			g.failedRun(objects.PrunerJob, problem.PruningFails, "skerry prune")...)
		all = append(all, g.missedRuns()...)
	}
	rules, err := g.Objects.RetentionRules()
	for _, rule := range rules {
		if rule.Unreadable {
			all = append(all, problem.RetentionFails.New("In "+rule.Name+": "+rule.Mistake).Affecting(rule.Name))
		}
	}
	switch {
	case err != nil:
		all = append(all, problem.RetentionFails.New(err.Error()))
	case leading && len(rules) > 0:
		all = append(all, g.failedRun(objects.RetentionJob, problem.RetentionFails, "skerry prune --retention")...)
		if warning := r.retentionWarning.Load(); warning != nil {
			all = append(all, problem.RetentionUnordered.If(*warning)...)
		}
	}
	return slices.Concat(all, g.Objects.RuleProblems(), g.scrubProblems(), g.linkedProblems())
}

// failedRun returns the failure of a job, unless the job is suspended.
func (g *Collector) failedRun(job objects.Job, reason problem.Reason, command string) []problem.Problem {
	if !g.Objects.Active(job) {
		return nil
	}

	result := g.results.of(job)
	all := result.problems(reason, command)
	if err := result.attempts.Err(); err != nil {
		all = append(all, reason.New(err.Error()+repeatAdvice+command))
	}
	return all
}

// missedRuns returns the jobs that have missed a run, and do not catch up by themselves.
func (g *Collector) missedRuns() []problem.Problem {
	return append(g.missedRun(objects.PrunerJob, problem.PruningMissed, "skerry prune"),
		g.missedRun(objects.RetentionJob, problem.RetentionMissed, "skerry prune --retention")...)
}

func (g *Collector) missedRun(job objects.Job, reason problem.Reason, command string) []problem.Problem {
	if !g.results.of(job).late.Load() || !g.Objects.Active(job) {
		return nil
	}
	if last, err := g.Objects.LastRun(job); err == nil && last.CatchesUp() {
		return nil
	}
	return reason.If("After an upgrade or a restore, missed runs start automatically only once a run has succeeded. " +
		"Check the output of " + command + " --dry-run, and then run: " + command)
}

func (g *Collector) scrubProblems() []problem.Problem {
	if !g.Storage.MaintainsBlobs() {
		return nil
	}
	if failed := g.results.scrub.problems(problem.ScrubFails, "skerry scrub"); failed != nil {
		return failed
	}
	if at := g.results.scrubbed.Load(); at != nil && time.Since(*at)-scrubLate > g.Live.Now().ScrubPeriod {
		return problem.ScrubOverdue.If("No scrub has ended within scrub-period. Run on that node: skerry scrub")
	}
	return nil
}
