package console

import (
	"cmp"
	"net/http"
	"strings"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/meta"
)

// requestMax limits the length of a request path in the list, in bytes.
const requestMax = 60

// An activityPage lists the recorded actions of users and robots.
type activityPage struct {
	activityFilter

	Admin       bool
	Rows        []activityRow
	First, Next string
	CSV, JSON   string // the URLs from which the list can be downloaded
}

// An activityFilter holds the values of the filter form.
type activityFilter struct {
	Query, Act string
	From, To   string // dates such as 2026-12-31; "" means no limit
}

// An activityRow is a row of the list.
type activityRow struct {
	api.Activity

	What   string
	Object string
	Path   string // the link to the image or repository, or ""
}

// activitySection lists the successful and the refused actions that the reader may see.
func (pr *pageRequest) activitySection(rest string) error {
	if rest != "" {
		return meta.ErrNotFound
	}
	q := pr.r.URL.Query()
	f := activityFilter{Query: pr.searchTerm(q.Get("q")), Act: q.Get("act"), From: q.Get("from"), To: q.Get("to")}
	if format := q.Get("format"); format != "" {
		return pr.downloadActivities(f, format)
	}
	p := activityPage{activityFilter: f, Admin: pr.viewer.Admin}
	var err error
	if p.Rows, err = pr.activities(f, q.Get("after"), rowsMax+1); err != nil {
		return err
	}
	after := ""
	if len(p.Rows) > rowsMax {
		p.Rows = p.Rows[:rowsMax]
		after = p.Rows[rowsMax-1].Time.Format(time.RFC3339Nano)
	}
	p.First, p.Next = pages(pr.r.URL, after)
	q.Del("after")
	q.Set("format", formatCSV)
	p.CSV = "?" + q.Encode()
	q.Set("format", formatJSON)
	p.JSON = "?" + q.Encode()
	return pr.show(http.StatusOK, "activity.html", "Activity", "activity", p)
}

// activities returns up to most activities that match the filter, the newest first. If after is not empty, it returns
// only activities that are older than this time.
func (pr *pageRequest) activities(f activityFilter, after string, most int) (rows []activityRow, err error) {
	all, err := pr.Activities()
	if err != nil {
		return nil, err
	}
	until, _ := time.Parse(time.RFC3339Nano, after) // not used if after is empty
	summary := api.Summaries()
	pushes := map[meta.RepoName]bool{}
	for _, a := range all {
		if after != "" && !a.Time.Before(until) || !f.covers(a.Time) || !matchesAct(a, f.Act) {
			continue
		}
		row := activityRowOf(a, summary)
		if !strings.Contains(strings.ToLower(row.Who+" "+row.Object), strings.ToLower(f.Query)) {
			continue
		}
		sees, err := pr.seesActivity(a, pushes)
		if err != nil {
			return nil, err
		}
		if sees {
			rows = append(rows, row)
		}
		if len(rows) == most {
			break
		}
	}
	return rows, nil
}

// covers reports whether t lies within the dates of the filter. The dates are in UTC, like all times in the console.
func (f activityFilter) covers(t time.Time) bool {
	day := t.UTC().Format(time.DateOnly)
	return day >= f.From && (f.To == "" || day <= f.To)
}

// Filtered reports whether any filter is set.
func (f activityFilter) Filtered() bool { return f != activityFilter{} }

// seesActivity reports whether the reader may see an activity. Administrators see all activities. Other users see their
// own, and the successful ones in repositories to which they may push. They see failed ones there, and those of
// an earlier project, only if they manage the team. pushes caches the permission for each repository.
func (pr *pageRequest) seesActivity(a api.Activity, pushes map[meta.RepoName]bool) (bool, error) {
	switch {
	case pr.viewer.Admin:
		return true, nil
	case a.Act == "login": // the name in a login attempt is not verified
		return false, nil
	case a.Act == "pull": // only refusals are listed, and their reasons are for administrators
		return false, nil
	case a.Who == pr.who.String() && !a.Time.Before(pr.who.Since): // an earlier account may have had this name
		return true, nil
	case a.Repository == "" || (!a.Done() || a.Former) && !pr.who.Delegates(a.Repository.Namespace()):
		return false, nil
	}
	may, known := pushes[a.Repository]
	if !known {
		var err error
		if may, err = pr.allowed(auth.Push, a.Repository); err != nil {
			return false, err
		}
		pushes[a.Repository] = may
	}
	return may, nil
}

// matchesAct reports whether an activity is of a kind that the form offers.
func matchesAct(a api.Activity, kind string) bool {
	switch kind {
	case "push":
		return a.Act == "push" || a.Act == "import"
	case "delete":
		return a.Act == "delete" || a.Act == "undelete"
	case "refused":
		return !a.Done()
	case "admin":
		return strings.Contains(a.Act, " ")
	}
	return true
}

// activityRowOf returns the row for an activity. summary returns the description of a request to the control API.
func activityRowOf(a api.Activity, summary func(string) string) activityRow {
	row := activityRow{Activity: a, What: a.Act}
	for _, known := range []struct{ act, did, tried string }{
		{"push", "Pushed", "Push"},
		{"pull", "Pulled", "Pull"},
		{"refusals", "", "Further requests"},
		{"delete", "Deleted", "Delete"},
		{"undelete", "Restored", "Restore"},
		{"import", "Imported", "Import"},
		{"login", "Signed in", "Sign in"},
		{"join", "Joined as a node", "Join"},
	} {
		if a.Act == known.act {
			row.What = known.tried
			if a.Done() {
				row.What = known.did
			}
		}
	}
	if _, path, is := strings.Cut(a.Act, " "); is {
		row.Object = strings.TrimPrefix(path, api.Prefix)
		if len(row.Object) > requestMax {
			row.Object = strings.ToValidUTF8(row.Object[:requestMax], "") + "…"
		}
		if text := summary(a.Act); text != "" {
			row.What = text
		}
	}
	changes := map[string]string{
		"created": "Created", "configured": "Changed", "unchanged": "Left unchanged", "deleted": "Deleted",
	}
	row.What = cmp.Or(changes[a.Change], row.What)
	if a.Repository == "" {
		row.Object = cmp.Or(a.Object, a.Reference, row.Object)
		return row
	}
	name := string(a.Repository)
	row.Object, row.Path = name, imagesRoot+name
	switch {
	case strings.Contains(a.Reference, ":"):
		row.Object = name + "@" + human.Digest(digest.Digest(a.Reference))
		row.Path = imagesRoot + name + "@" + a.Reference
	case a.Reference != "":
		row.Object = name + ":" + human.Tag(meta.Tag(a.Reference))
		row.Path = imagesRoot + name + ":" + a.Reference
	}
	return row
}

// Outcome returns the reason why an activity had no effect.
func (a activityRow) Outcome() string {
	text := map[string]string{"denied": "Not permitted", "refused": "Denied"}[a.Result]
	if text == "" {
		text = "Failed"
	}
	if a.Why != "" {
		text += ": " + a.Why
	}
	return text
}

// Search returns the field that filters the list.
func (p activityPage) Search() searchField { return searchField{p.Query, "Repository, tag or user"} }

// Says returns the number of listed activities, as text.
func (p activityPage) Says() string {
	return listed(len(p.Rows), p.Next != "", "activity", "activities")
}
