package objects

import (
	"context"
	"slices"
	"time"

	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta/record"
)

// A Job deletes images on the schedule of the ImagePruner. Its value is the kind of the objects that have its rules.
type Job string

// These are the jobs.
const (
	PrunerJob    Job = resource.PrunerKind
	RetentionJob Job = resource.RetentionKind
)

// CollectionJob is garbage collection. It has no rules, so its [LastRun] has only a Failure.
const CollectionJob Job = "Collection"

// ScrubJob is like [CollectionJob], for the scrub of one node.
func ScrubJob(server string) Job { return Job("Scrub-" + server) }

// lastRunKind is the kind of the records with the LastRun of each Job (ADR 155).
const lastRunKind record.Kind[LastRun] = "LastRun"

// A LastRun is the time from which the schedule of a [Job] counts.
type LastRun struct {
	At time.Time `json:"at"` // zero if it is not known
	// Epoch is that of the metadata when the job ran or got its first rule. It is empty if neither is known to have
	// happened. At is then the time when the registry began to look for missed runs.
	Epoch string `json:"epoch,omitempty"`
	// Failure is the error of the last run, or empty if that has succeeded.
	Failure string `json:"failure,omitempty"`
}

// CatchesUp reports whether a missed run may start late.
func (r LastRun) CatchesUp() bool { return r.Epoch != "" }

// LastRun returns the last run of a job. After a restore it is zero, because the operator may have restored the very
// images that the job has deleted.
func (o *Objects) LastRun(job Job) (last LastRun, err error) {
	if err := lastRunKind.Load(o.Meta.DB, "", string(job), &last); err != nil || !last.CatchesUp() {
		return last, err
	}
	if epoch, err := o.Meta.Epoch(); epoch != last.Epoch {
		return LastRun{}, err
	}
	return last, nil
}

// SetLastRun replaces the record of a job.
func (o *Objects) SetLastRun(ctx context.Context, job Job, last LastRun) error {
	return lastRunKind.Put(ctx, o.Meta, "", string(job), last)
}

// RecordRun records that a job is up to date. From then on, it catches up on missed runs.
func (o *Objects) RecordRun(ctx context.Context, job Job, now time.Time) error {
	epoch, err := o.Meta.BeginEpoch(ctx)
	if err != nil {
		return err
	}
	return o.SetLastRun(ctx, job, LastRun{At: now, Epoch: epoch})
}

// RecordFailure sets the Failure of a job's last run. It writes only a change.
func (o *Objects) RecordFailure(ctx context.Context, job Job, failure string) error {
	last, err := o.LastRun(job)
	if err == nil && last.Failure == failure {
		return nil
	}
	last.Failure = failure
	return o.SetLastRun(ctx, job, last)
}

// Active reports whether a scheduled run of a job may delete something. Rules that cannot be read count as active.
func (o *Objects) Active(job Job) bool {
	if job == PrunerJob {
		p, err := o.Pruner()
		return err != nil || !p.Suspend
	}

	deletes := func(r resource.RetentionRule) bool { return !r.Suspend && !r.KeepsAll() }
	all, err := o.Policies()
	return err != nil || slices.ContainsFunc(all, func(p *Policy) bool { // the first policy usually decides
		if p.Mistake == nil && !slices.ContainsFunc(p.Rules, deletes) {
			return false
		}
		ofOwner := slices.DeleteFunc(slices.Clone(all), func(other *Policy) bool { return other.Namespace != p.Namespace })
		rules, err := o.rulesOf(ofOwner)
		return err != nil || slices.ContainsFunc(rules, deletes)
	})
}

// startSchedule starts the record of a job that may get its first rule from d. It must run before d is stored.
// Otherwise an old record could make the new rule due at once.
func (o *Objects) startSchedule(ctx context.Context, d resource.Document) error {
	job := Job(d.Kind.Name)
	if job != PrunerJob && job != RetentionJob || d.Default || o.Active(job) {
		return nil
	}
	if job == PrunerJob && o.prunerKeepsItsRecord() {
		return nil
	}
	return o.RecordRun(ctx, job, o.Now())
}

// prunerKeepsItsRecord reports whether a user has suspended a pruner that catches up. A run that was due during the
// suspension starts when the suspension ends, as with a CronJob.
func (o *Objects) prunerKeepsItsRecord() bool {
	if p, err := o.Pruner(); err != nil || p.Unset {
		return false
	}
	last, err := o.LastRun(PrunerJob)
	return err == nil && last.CatchesUp()
}
