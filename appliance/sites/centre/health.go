package centre

import (
	"fmt"
	"slices"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/plain/human"
)

// healthValid is how long a report on a disk is recent. Certificates and tokens warn that long before they expire.
const healthValid = 14 * 24 * time.Hour

// addHealth adds the health of the last report to a row. Its first problem replaces only a note.
func (t *tableBuilder) addHealth(row *api.SiteStatus, last *contact, away bool) {
	if last.Report.Health == nil {
		return
	}
	h := *last.Report.Health
	row.Health = &h
	h.Stale = away || last.Restored || t.predates(last)
	if t.now.Sub(last.Seen) > healthValid {
		h.Stale, h.Requests.Recent = true, 0
	}
	if !t.requests {
		h.MoreRequests, h.Requests.Images = h.MoreRequests+len(h.Requests.Images), nil
	}

	switch {
	case len(h.Problems) > 0 && (row.Problem == "" || slices.Contains(row.Notes, row.Problem)):
		row.Problem = h.Problems[0].Title
		if more := len(h.Problems) - 1 + h.MoreProblems; more > 0 {
			row.Problem += fmt.Sprintf(" (%s)", human.More(more))
		}
	case row.Problem == "" && h.Requested() > 0:
		row.Problem = "machines have asked for " + human.Count(h.Requested(), "absent image", "absent images")
	}
}
