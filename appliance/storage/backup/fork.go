package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/cluster/history"
	"skerry.dev/skerry/appliance/storage"
)

// A clone has the settings of its original, so both write into one directory. Neither is rejected, because the clone
// may come first. Each keeps the snapshots of the other, and a restore does not guess (I18, ADR 186).

// forkPrefix begins the warning about such a directory, and must not change. Stored notes have no field for it.
const forkPrefix = "A copy of this registry has used "

func forkWarning(dir string) string {
	return forkPrefix + dir + ". Its snapshots are kept, and a restore needs --point. " + storage.ForkRemedy
}

// lineages returns the histories of snapshots.
func lineages(snapshots []Point) (d history.Directory) {
	for _, p := range snapshots {
		d = append(d, history.Snapshot{Number: p.Number, Lineage: p.info.Lineage})
	}
	return d
}

// checkOneHistory returns an error with the last snapshot of each history, if there are several.
func (d *Dir) checkOneHistory(snapshots []Point) error {
	var choices []string
	for _, last := range lineages(snapshots).Forks() {
		p := snapshots[slices.IndexFunc(snapshots, func(p Point) bool { return p.Number == last.Number })]
		choices = append(choices, fmt.Sprintf("--point %d (node %s, %s, %d blobs)",
			p.Number, p.Node, p.Created.UTC().Format(time.RFC3339), p.Blobs))
	}
	if choices == nil {
		return nil
	}
	return fmt.Errorf("%s has snapshots of %d copies of the registry, because a machine was cloned or reverted; "+
		"choose the last snapshot of one copy: %s", d.path, len(choices), strings.Join(choices, " or "))
}

// checkIsolation keeps a test copy out of the directory of its original. Unlike a clone, it is known to be the copy.
// A snapshot without a history does not count, because it may be an old one from an isolated copy of this registry.
func (s *snapshotWriter) checkIsolation() error {
	ofOriginal := func(p Point) bool { return p.Error == "" && p.info.History.Known() && !p.info.Isolated }
	if s.head.Isolated && slices.ContainsFunc(s.before, ofOriginal) {
		return errors.New("this registry runs with --isolated, and must not replace the snapshots of its original: " +
			"use another directory; if the original is gone, restart without --isolated")
	}
	return nil
}

// continuesAlone reports whether the newest snapshot is of this node's history, and no other history is in sight.
// Otherwise a copy that always comes first would keep the original from making backups.
func (k *Keeper) continuesAlone(snapshots []Point) bool {
	past, err := k.node.past()
	return err == nil && past.Extends(snapshots[len(snapshots)-1].info.History) && lineages(snapshots).Forks() == nil
}

// A fork is the finding that a copy has used a directory. The zero value means none.
type fork struct {
	Warning string `json:"warning"`
	Claims  uint64 `json:"claims,omitempty"` // of this registry at that time
}

// forkIn returns the fork that a backup has found.
func (k *Keeper) forkIn(n api.BackupNote) fork {
	if !problem.CauseBackupForked.In(n.Warning) {
		return fork{}
	}
	past, _ := k.node.past() // after an error, any claim ends the warning until the next backup
	return fork{forkWarning(n.Target), past.Claims()}
}

// Claim lets this registry replace its copies, and ends the warnings of this node without delay.
func (k *Keeper) Claim(ctx context.Context) error {
	if err := k.cfg.Cluster.Claim(ctx); err != nil {
		return err
	}
	k.forgetClaimedForks(ctx)
	_ = k.cfg.Storage.ApproveRemoval(ctx) // replaces the marks in a bucket; after an error, the next check does
	return nil
}

// forgetClaimedForks ends the warnings that are older than the last claim.
func (k *Keeper) forgetClaimedForks(ctx context.Context) {
	if k.ForkProblems() == nil {
		return
	}
	past, _ := k.node.past() // after an error, there is no claim
	k.change(ctx, func(h *results) {
		for _, o := range []*dirStatus{&h.Scheduled, &h.Command} {
			if past.Claims() > o.Fork.Claims {
				o.Fork = fork{}
			}
		}
	})
}

// ForkProblems returns the directories that a copy has used. It reads only memory.
func (k *Keeper) ForkProblems() (all []problem.Problem) {
	h, _ := k.state()
	for _, o := range []dirStatus{h.Scheduled, h.Command} {
		all = append(all, problem.RegistryForked.If(o.Fork.Warning)...)
	}
	return all
}
