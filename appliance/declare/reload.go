package declare

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/outcome"
)

// reloadWait is how long a reload waits for its sync and its join. After that, they continue alone.
const reloadWait = 30 * time.Second

// Reload reads objects-dir and site-join-file again, and waits for the results. It returns an error if the sync fails.
// All other work that is not done is in the report, and in the warnings of ctx (I12). What an earlier sync has
// left is only a warning, because logrotate and certbot also reload.
func Reload(ctx context.Context, d *Directory, j *JoinFile) (report api.ReloadReport, err error) {
	limited, cancel := context.WithTimeout(ctx, reloadWait)
	defer cancel()
	synced := requestAttempt(limited, d.reloads)
	var joined <-chan error
	switch settings := j.live.Now(); {
	case settings.Isolated: // an isolated node does not run the join
	case j.syncer.Cluster.Undecided() == nil:
		joined = requestAttempt(limited, j.reloads)
	case settings.SiteJoinFile != "":
		outcome.Warn(ctx, "site-join-file is not used while this node waits for its peers")
	}
	if d.live.Now().ObjectsDir != "" {
		if result, finished := awaitAttempt(limited, synced); finished {
			report, err = d.reportOf(ctx, result)
		} else {
			report.Unfinished = []string{"the sync of objects-dir continues; run skerry reload again for its result"}
		}
	}
	if joined != nil && j.live.Now().SiteJoinFile != "" {
		switch failure, finished := awaitAttempt(limited, joined); {
		case !finished:
			report.Unfinished = append(report.Unfinished,
				"the join with site-join-file continues; run skerry reload again for its result")
		case errors.Is(failure, fs.ErrNotExist): // the file may come later
			outcome.Warn(ctx, "cannot join with site-join-file yet: "+textOf(failure))
		case failure != nil:
			report.Unfinished = append(report.Unfinished, "cannot join with site-join-file: "+textOf(failure))
		}
	}
	for _, text := range report.Unfinished {
		outcome.WarnUnfinished(ctx, text)
	}
	return report, err
}

// requestAttempt asks a loop for a new attempt, and returns the channel for its result.
func requestAttempt[T any](ctx context.Context, requests chan<- chan T) <-chan T {
	reply := make(chan T, 1)
	select {
	case requests <- reply: // even if ctx has ended
		return reply
	default:
	}
	select {
	case requests <- reply:
	case <-ctx.Done(): // an earlier reload still waits, and reads the files later
	}
	return reply
}

// awaitAttempt returns the result of an attempt, unless ctx ends before there is one.
func awaitAttempt[T any](ctx context.Context, reply <-chan T) (result T, finished bool) {
	if len(reply) > 0 {
		return <-reply, true
	}
	select {
	case result = <-reply:
		return result, true
	case <-ctx.Done():
		return result, false
	}
}

// reportOf returns the report about a round, and adds the problems of the directory to the warnings of ctx.
func (d *Directory) reportOf(ctx context.Context, result roundResult) (api.ReloadReport, error) {
	if result.err != nil {
		return api.ReloadReport{}, errors.New(textOf(result.err))
	}
	var last syncRecord
	if err := syncedKind.Load(d.Meta.DB, "", directorySet, &last); err != nil {
		return api.ReloadReport{}, err
	}
	for _, p := range append(d.Problems(), d.keptMembers()...) {
		outcome.Warn(ctx, p.Title+" "+p.Text)
	}
	report := api.ReloadReport{Objects: result.summary}
	switch {
	case result.summary != nil && result.summary.Withheld > 0: // each reload tries to prune again
		report.Unfinished = slices.Concat(result.unfinished, d.leftAlone(syncRecord{}, last))
	case result.summary != nil:
		report.Unfinished = slices.Concat(result.unfinished, d.leftAlone(result.before, last))
	case len(result.awaited) == 0:
		report.Unfinished = []string{"no leader confirms that objects-dir is in force; see skerry status"}
	case d.syncedByHand(last) && last.Refused == "": // that command has reported what it kept
	default:
		unreachable := d.unreachable(ctx, result.awaited)
		report.ObjectsWaitFor = &api.AwaitedNodes{Nodes: result.awaited, Unreachable: unreachable}
		if len(unreachable) > 0 {
			report.Unfinished = []string{
				"objects-dir is not in force, because these nodes are unreachable: " + strings.Join(unreachable, ", "),
			}
		}
	}
	return report, nil
}

// unreachable returns those of nodes that do not respond now. The last poll would miss a node that has just failed.
func (d *Directory) unreachable(ctx context.Context, nodes []string) []string {
	failed := slices.Concat(d.Cluster.Unconfirmed(ctx))
	return slices.DeleteFunc(slices.Clone(nodes), func(name string) bool { return !slices.Contains(failed, name) })
}

// leftAlone returns a sentence about the objects that the last sync has kept or skipped, or nil if none remains. It
// omits the old cases, which the record from before the reload already has.
func (d *Directory) leftAlone(before, last syncRecord) []string {
	objects := slices.DeleteFunc(sortedKeys(last.LeftAlone), func(object string) bool {
		return isOldCase(before, last, object) || d.leftSince(object, last.LeftAlone[object])
	})
	if len(objects) == 0 {
		return nil
	}
	return []string{"these objects do not follow objects-dir: " + strings.Join(objects, ", ")}
}

// isOldCase reports whether an object was already left alone before a reload. A kept object has no file that could
// change. A skipped one has, so it is a new case whenever the files have changed.
func isOldCase(before, last syncRecord, object string) bool {
	was, now := before.LeftAlone[object], last.LeftAlone[object]
	if strings.HasPrefix(now, api.ResultKept) {
		return strings.HasPrefix(was, api.ResultKept)
	}
	return was == now && before.Digest == last.Digest
}
