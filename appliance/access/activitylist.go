package access

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
)

// activityTags is how many tags of one request a page lists, so that they do not hide the other activities.
const activityTags = 20

// An ActivityLister implements [api.ActivityOperator] for the control API and the console.
type ActivityLister struct {
	Authority   *auth.Authority
	History     func() (History, error)
	Members     func(context.Context) ([]api.Member, error)
	ConfirmRead func(context.Context) (stale bool, err error)
}

// Activities implements [api.ActivityOperator].
func (l ActivityLister) Activities(r *http.Request, q api.ActivityQuery) (page api.ActivityPage, err error) {
	reader, err := newActivityReader(l.Authority, r)
	if err != nil {
		return page, err
	}
	if err := q.Check(); err != nil {
		return page, err
	}
	members, err := l.Members(r.Context())
	if err != nil {
		return page, err
	}
	page.Incomplete = l.whyIncomplete(r.Context(), members, reader.admin) // catches up, so it precedes History
	history, err := l.History()
	if err != nil {
		return page, err
	}
	if page.Items, page.Continue, err = selectActivities(r.Context(), history.Activities, reader, q); err != nil {
		return page, err
	}
	// The name of a role binding can look like an invalid pattern, so only an empty list is an error.
	if invalid := api.ParseImageSearch(q.Search).Check(); invalid != nil && len(page.Items) == 0 {
		return page, fmt.Errorf("%w: %w", api.ErrInvalid, invalid)
	}

	page.Notes = history.omissions(q)
	if q.Search != "" && history.lacksTags(r.Context(), reader, q) {
		page.Notes = append(page.Notes, "A request had too many tags, so some of them are only in the audit log.")
	}
	if len(members) > 1 {
		page.Notes = append(page.Notes, "Activities of other nodes can be up to a minute late.")
	}
	return page, nil
}

// selectActivities returns one page, and the position of the next one. The position is a time, so a page never ends
// between activities with equal times.
func selectActivities(
	ctx context.Context, all []api.Activity, reader activityReader, q api.ActivityQuery,
) (items []api.NamedActivity, next string, err error) {
	namer := api.NewActivityNamer()
	items = []api.NamedActivity{}
	var last time.Time
	for _, a := range all {
		matching := matchingTags(namer, reader.redact(a), q) // a search must not find the hidden parts
		if len(matching) == 0 {
			continue
		}
		sees, err := reader.sees(ctx, a)
		if err != nil {
			return nil, "", err
		}
		if !sees {
			continue
		}
		if full := q.Limit > 0 && len(items) >= q.Limit; full && a.Time.Before(last) {
			return items, last.UTC().Format(time.RFC3339Nano), nil
		}
		items, last = append(items, matching...), a.Time
	}
	return items, "", nil
}

// matchingTags returns a copy of a for each of its tags that q selects. The last copy counts the omitted tags.
func matchingTags(namer api.ActivityNamer, a api.Activity, q api.ActivityQuery) (items []api.NamedActivity) {
	references, omitted := append([]string{a.Reference}, strings.Fields(a.OtherTags)...), a.OmittedTags
	a.OtherTags, a.OmittedTags, a.Why = "", 0, oneLine(a.Why)
	for _, a.Reference = range references {
		switch item := namer.Name(a); {
		case !q.Matches(item):
		case q.Limit > 0 && len(items) == activityTags:
			omitted++
		default:
			items = append(items, item)
		}
	}
	if len(items) > 0 {
		items[len(items)-1].OmittedTags = omitted
	}
	return items
}

// lacksTags reports whether a request that the reader may see has more tags than its record.
func (h History) lacksTags(ctx context.Context, reader activityReader, q api.ActivityQuery) bool {
	return slices.ContainsFunc(h.Activities, func(a api.Activity) bool {
		if a.OmittedTags == 0 || !q.Covers(a.Time) {
			return false
		}
		sees, err := reader.sees(ctx, a)
		return sees || err != nil
	})
}

// oneLine joins the lines of an error, such as a heading and its list of mistakes.
func oneLine(message string) string {
	var joined string
	for line := range strings.Lines(message) {
		switch line = strings.TrimSpace(line); {
		case joined == "", line == "":
			joined += line
		case strings.HasSuffix(joined, ":"), strings.HasSuffix(joined, "."):
			joined += " " + line
		default:
			joined += "; " + line
		}
	}
	return joined
}

// whyIncomplete returns [api.ActivityPage.Incomplete] (I15). A node that is cut off still serves and denies pulls, but
// cannot save its activities. Only administrators get the names of nodes.
func (l ActivityLister) whyIncomplete(ctx context.Context, members []api.Member, admin bool) string {
	const missing = "Recent activities may be missing, because "
	var unreachable []string
	for _, m := range members {
		if m.Away() {
			unreachable = append(unreachable, m.Name)
		}
	}
	switch {
	case len(unreachable) > 0 && admin:
		return missing + "these nodes are unreachable: " + strings.Join(unreachable, ", ") + "."
	case len(unreachable) > 0:
		return missing + "a node is unreachable."
	}
	if stale, err := l.ConfirmRead(ctx); stale || err != nil {
		return missing + "this node may lack the latest changes."
	}
	return ""
}

// omissions returns a sentence for each limit that may have dropped activities which q selects.
func (h History) omissions(q api.ActivityQuery) (notes []string) {
	if since := h.CompleteSince.UTC(); !since.IsZero() && q.From <= since.Format(time.DateOnly) {
		notes = append(notes, "Activities before "+since.Format(time.DateTime)+" UTC may be only in the audit log.")
	}
	if slices.ContainsFunc(h.Activities, func(a api.Activity) bool { return a.Act == "refusals" && q.Covers(a.Time) }) {
		notes = append(notes, "Some denied requests were not recorded, because there were too many.")
	}
	return notes
}
