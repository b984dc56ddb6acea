package keep

import (
	"context"
	"reflect"
	"time"

	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/record"
)

// runKind has the last run of each mirror. The namespace is the repository, and the name identifies the settings.
const runKind record.Kind[MirrorRun] = "MirrorRun"

// runsEvery is the least time between two records of a mirror with the same result. It is below the shortest interval
// of a mirror, so only the repetitions after a failure are left out.
const runsEvery = 14 * time.Minute

// A MirrorRun says what a mirror has selected at its upstream.
type MirrorRun struct {
	Ended     time.Time `json:"creationTimestamp"`   // a step of the clock moves it (I13)
	Tags      *int      `json:"tags,omitempty"`      // nil if the upstream has not listed all its tags
	Unmatched []string  `json:"unmatched,omitempty"` // the patterns that match no tag
	// Retry is the longest pause between the attempts while the mirror fails. It is 0 after a success.
	Retry time.Duration `json:"retryNanoseconds,omitempty"`
}

// LastRun returns the last run of a mirror with its present settings, or [meta.ErrNotFound].
func (m Mirrors) LastRun(repo meta.RepoName, mirror resource.Mirror) (MirrorRun, error) {
	return runKind.Get(m.Meta.DB, string(repo), recordName(mirror))
}

// RecordRun stores a run that has just ended. A run that could not list the tags changes only Retry of an earlier one,
// because the operator needs that result in an outage.
func (m Mirrors) RecordRun(ctx context.Context, repo meta.RepoName, mirror resource.Mirror, run MirrorRun) error {
	last, _ := m.LastRun(repo, mirror) // an unreadable record is replaced
	if run.Tags == nil && last.Tags != nil {
		if last.Retry == run.Retry {
			return nil
		}
		last.Retry = run.Retry
		return runKind.Put(ctx, m.Meta, string(repo), recordName(mirror), last)
	}

	now := m.Meta.Now().UTC().Truncate(time.Second)
	run.Ended = last.Ended
	if reflect.DeepEqual(run, last) && now.Sub(last.Ended).Abs() < runsEvery {
		return nil
	}

	run.Ended = now
	return runKind.Put(ctx, m.Meta, string(repo), recordName(mirror), run)
}

// SweepRuns deletes the runs of mirrors that no longer exist.
func (m Mirrors) SweepRuns(ctx context.Context) error { return runKind.Sweep(ctx, m.Meta, m.exists) }
