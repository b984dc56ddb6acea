package edit

import (
	"fmt"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/images/newest"
	"skerry.dev/skerry/appliance/registry/deletion"
)

// leftovers counts the images that retention leaves, although a user may expect their deletion.
type leftovers struct {
	unordered, untagged int
	example             string // the first unordered tag
}

// add counts the leftovers of one repository.
func (l *leftovers) add(p *deletion.Plan, decisions []api.RetainedTag) {
	for _, t := range decisions {
		if t.Reason != newest.Unordered {
			continue
		}
		if l.unordered == 0 {
			l.example = string(t.Repository) + ":" + string(t.Tag)
		}
		l.unordered++
	}
	for _, i := range p.Items {
		if i.Untagged() {
			l.untagged++
		}
	}
}

// explain adds the warning and the hint to a report.
func (l *leftovers) explain(report *api.RetentionReport) {
	if l.unordered > 0 {
		report.Warning = fmt.Sprintf("Imported tags without a number or a build date are kept: %d, such as %s. "+
			"Delete them with skerry rm, or match them with an earlier rule that has no count.", l.unordered, l.example)
	}
	if l.untagged > 0 {
		report.Hint = fmt.Sprintf("Retention does not delete old revisions of tags or other untagged images. "+
			"These repositories have %d. An ImagePruner deletes them; preview that with skerry prune --dry-run.", l.untagged)
	}
}
