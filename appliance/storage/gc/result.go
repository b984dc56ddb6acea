package gc

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/cluster/history"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/appliance/storage/attempts"
	"skerry.dev/skerry/kube/usage"
	"skerry.dev/skerry/meta"
)

// saveTimeout limits how long the end of a run waits for the other nodes.
const saveTimeout = 5 * time.Second

// repeatAdvice stands between a failure and the command that repeats the task.
const repeatAdvice = ". Correct the cause, and run on that node: "

// A taskResult is the state of a task's last run. Its failure is in the metadata, so that it outlasts a restart and a
// change of the leader.
type taskResult struct {
	load func() (objects.LastRun, error)
	save func(failure string) error

	unsaved atomic.Pointer[string] // replaces the stored failure, for example on a full disk
	late    atomic.Bool            // the run was missed, and has not started since

	attempts *attempts.Counter // only for the pruner and retention
}

// storeResult connects r to the record of a job.
func (g *Collector) storeResult(r *taskResult, job objects.Job) {
	r.load = func() (objects.LastRun, error) { return g.Objects.LastRun(job) }
	r.save = func(failure string) error {
		ctx, cancel := context.WithTimeout(context.Background(), saveTimeout) // the run may have passed its deadline
		defer cancel()
		return g.Objects.RecordFailure(ctx, job, failure)
	}
}

// record records a run. It ignores dry runs, runs that a user has ended, and causes that are problems of their own. err
// is a pointer so that record can be deferred.
func (r *taskResult) record(dryRun bool, err *error) {
	ignored := []error{
		context.Canceled, api.ErrInvalid, usage.ErrUnknown, meta.ErrUnavailable, meta.ErrSuspended, errElsewhere,
		history.ErrForked, errReadOnly, errSuspended,
	}
	if dryRun || slices.ContainsFunc(ignored, func(kind error) bool { return errors.Is(*err, kind) }) {
		return
	}
	failure := ""
	if *err != nil {
		failure = fmt.Sprintf("%.2000s", datadir.Named((*err).Error()))
	}
	r.unsaved.Store(&failure)
	if r.save(failure) == nil {
		r.unsaved.CompareAndSwap(&failure, nil)
	}
}

// problems returns the failure, if there is one. command repeats the task.
func (r *taskResult) problems(reason problem.Reason, command string) []problem.Problem {
	last, err := r.load()
	if unsaved := r.unsaved.Load(); unsaved != nil {
		last.Failure = *unsaved
	} else if err != nil {
		return problem.StateUnknown.If("cannot read the last result of " + command + ": " + datadir.Named(err.Error()))
	}
	if last.Failure == "" {
		return nil
	}
	return reason.If(last.Failure + repeatAdvice + command)
}
