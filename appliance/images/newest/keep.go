package newest

import (
	"context"
	"fmt"
	"strings"

	"skerry.dev/skerry/meta"
)

// Unordered is the reason for keeping a tag that cannot be compared with others.
const Unordered = "imported without a number or a build date, so its age is unknown"

// IsReason reports whether a reason comes from [Dates.Keep]. Such a reason is an estimate, so a known use of the image
// is the better one.
func IsReason(reason string) bool { return strings.HasPrefix(reason, "imported") }

// Keep returns the arrived tags that may be among the newest n, each with the reason. These are the highest n of each
// series, the n with the latest build dates, and those whose order is unknown. n must be positive.
func (d *Dates) Keep(ctx context.Context, repo meta.RepoName, arrived []Tag, n int) (map[meta.Tag]string, error) {
	reasons := map[meta.Tag]string{}
	dates, err := d.byDate(ctx, repo, arrived, func(t Tag, err error) error {
		reasons[t.Name] = "imported, and its build date cannot be read: " + err.Error()
		return ctx.Err()
	})
	if err != nil {
		return nil, err
	}
	ranked := make([]bool, len(arrived))
	keepFirst := func(r ranking, reason string) {
		for _, e := range r {
			ranked[e.at] = true
		}
		first := r.first(n)
		if len(first) > n {
			reason += ", including ties"
		}
		for _, e := range first {
			reasons[arrived[e.at].Name] = reason
		}
	}
	keepFirst(dates, fmt.Sprintf("imported, and among the latest %d by build date", n))
	for series, r := range bySeries(arrived) {
		keepFirst(r, fmt.Sprintf("imported, and among the highest %d of all %s", n, series))
	}
	for at, t := range arrived {
		if !ranked[at] && reasons[t.Name] == "" {
			reasons[t.Name] = Unordered
		}
	}
	return reasons, nil
}
