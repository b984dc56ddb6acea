package console

import (
	"strings"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/plain/human"
)

// decisionsOf returns a report with the tags that retention deletes. A preview then lists the tags that stay.
func decisionsOf(r api.RetentionReport) (out jobReport) {
	out.Columns = []string{"Image", "Result", "Rule", "Reason"}
	list := func(deleted bool, result string) {
		for _, t := range r.Images {
			if t.Delete == deleted {
				name := string(t.Repository) + ":" + string(t.Tag)
				if l := verdictLabel(t.Denied); l != nil {
					t.Reason = l.Text + "; " + t.Reason
				}
				out.add(reportRow{imagesRoot + name, name, []string{result, t.Rule, t.Reason}})
			}
		}
	}
	if r.DryRun {
		list(true, "Would be deleted")
		list(false, "Kept")
	} else {
		list(true, "Deleted")
	}
	return out
}

// withAdvice adds the number of images, the warning and the hint of retention to a summary.
func withAdvice(summary string, r api.RetentionReport) string {
	return strings.Join(strings.Fields(summary+" "+r.DescribeImages()+" "+r.Warning+" "+r.Hint), " ")
}

// previewRetention returns what all policies would delete if draft were applied. A changed rule can pass tags on to
// another policy.
func (pr *pageRequest) previewRetention(draft string) *jobReport {
	r, err := pr.apiClient().Retain(pr.r.Context(), api.RetentionRequest{DryRun: true, Draft: draft})
	if err != nil {
		return &jobReport{Text: "It is unknown which tags would be deleted. " + inWords(err)}
	}
	out := decisionsOf(r)
	out.Text = "With these rules, a run of all policies would delete " + many(r.Deleted, "tag", "tags") + " and free " +
		human.Size(r.FreedBytes) + "."
	out.Text = withAdvice(out.Text, r)
	return &out
}
