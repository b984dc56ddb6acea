package console

import (
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/plain/human"
)

// deletionsOf returns a report with the tags that retention deletes.
func deletionsOf(r api.RetentionReport) (out report) {
	out.Columns = []string{"Image", "Rule", "Reason"}
	for _, t := range r.Images {
		if t.Delete {
			name := string(t.Repository) + ":" + string(t.Tag)
			out.add(row{imagesRoot + name, name, []string{t.Rule, t.Reason}})
		}
	}
	return out
}

// previewRetention returns what all policies would delete if draft were applied. A changed rule can pass tags on to
// another policy.
func (v *visit) previewRetention(draft string) *report {
	r, err := v.control().Retain(v.r.Context(), api.RetentionRequest{DryRun: true, Draft: draft})
	if err != nil {
		return &report{Text: "It is unknown which tags would be deleted. " + inWords(err)}
	}
	out := deletionsOf(r)
	out.Text = "With these rules, a run of all policies would delete " + many(r.Deleted, "tag", "tags") + " and free " +
		human.Size(r.FreedBytes) + "."
	return &out
}
