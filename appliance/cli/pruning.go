package cli

import (
	"fmt"
	"io"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/plain/human"
)

// pruningRows adds the automatic deletions to the status: the next run of the pruner, and the retention rules.
func pruningRows(w io.Writer, p api.PruningStatus) {
	nothing := "nothing is deleted automatically"
	if r := p.Retention; r != nil {
		nothing = "only the retention rules delete images automatically"
		verb := " delete tags "
		if r.Rules == 1 {
			verb = " deletes tags "
		}
		rules := count(r.Rules, "rule") + verb + human.Time(r.Next) + ": skerry prune --retention --dry-run"
		if r.Error != "" {
			rules = "no tag is deleted: " + r.Error
		}
		defer row(w, "Retention", rules)
	}
	switch {
	case p.Error != "":
		row(w, "Pruning", "nothing is deleted: "+p.Error)
	case p.Active && p.Next != nil:
		row(w, "Pruning", fmt.Sprintf("keeps %s of each tag, and images younger than %s (skerry get imagepruner)",
			count(p.KeepTagRevisions, "revision"), human.TrimDuration(p.KeepYoungerThan)))
		row(w, "", fmt.Sprintf("deletes %s and %s %s",
			count(p.Revisions, "tag revision"), count(p.Manifests, "manifest"), human.Time(*p.Next)))
		for _, name := range p.Images {
			row(w, "", name)
		}
		if more := p.Manifests - len(p.Images); more > 0 {
			row(w, "", fmt.Sprintf("and %d more: skerry prune --dry-run", more))
		}
	case p.Unset:
		row(w, "Pruning", "off: "+nothing)
		row(w, "", "apply an ImagePruner to change this")
	case p.KeepYoungerThan != "": // an older registry does not report pruning
		row(w, "Pruning", "suspended by the ImagePruner: "+nothing)
	}
}
