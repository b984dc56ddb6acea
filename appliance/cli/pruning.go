package cli

import (
	"fmt"
	"io"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/plain/human"
)

// pruningRows adds the automatic deletions to the status: the next run of the pruner, and the retention rules.
func pruningRows(w io.Writer, p api.PruningStatus, scans *api.ScansStatus) {
	nothing := "nothing is deleted automatically"
	if r := p.Retention; r != nil {
		nothing = "only the retention rules delete images automatically"
		verb := " delete tags "
		if r.Rules == 1 {
			verb = " deletes tags "
		}
		rules := cmdutil.Count(r.Rules, "rule") + verb + human.Time(r.Next) + ": skerry prune --retention --dry-run"
		if r.Error != "" {
			rules = "no tag is deleted: " + r.Error
		}
		defer cmdutil.Row(w, "Retention", rules)
	}
	if scans != nil && scans.DeletesOldDatabases {
		nothing += ", except old vulnerability databases"
	}
	switch {
	case p.Error != "":
		cmdutil.Row(w, "Pruning", "nothing is deleted: "+p.Error)
	case p.Active && p.Next != nil:
		cmdutil.Row(w, "Pruning", fmt.Sprintf("keeps %s of each tag, and images younger than %s (skerry get imagepruner)",
			cmdutil.Count(p.KeepTagRevisions, "revision"), human.DurationText(p.KeepYoungerThan)))
		cmdutil.Row(w, "", fmt.Sprintf("deletes %s and %s %s",
			cmdutil.Count(p.Revisions, "tag revision"), cmdutil.Count(p.Manifests, "manifest"), human.Time(*p.Next)))
		for _, name := range p.Images {
			cmdutil.Row(w, "", name)
		}
		if more := p.Manifests - len(p.Images); more > 0 {
			cmdutil.Row(w, "", human.More(more)+": skerry prune --dry-run")
		}
		if !p.Counted.IsZero() {
			cmdutil.Row(w, "", "counted "+human.Time(p.Counted)+"; to count now: skerry prune --dry-run")
		}
	case p.Unset:
		cmdutil.Row(w, "Pruning", "off: "+nothing)
		cmdutil.Row(w, "", "to delete old untagged images, run: skerry prune --enable")
	case p.KeepYoungerThan != "": // empty if the status has no pruning
		cmdutil.Row(w, "Pruning", "suspended by the ImagePruner: "+nothing)
	}
}
