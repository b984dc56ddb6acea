package console

import (
	"net/http"
	"strings"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
)

// requestMax is how many bytes of a request are shown.
const requestMax = 60

// An activityPage lists who did what.
type activityPage struct {
	activityFilter

	Admin       bool
	Rows        []activity
	First, Next string
	CSV, JSON   string // the addresses of the list as a file
}

// An activityFilter has what the form asks for.
type activityFilter struct {
	Query, Act string
	From, To   string // days, as 2026-12-31; "" means any
}

// An activity is a row of the list.
type activity struct {
	api.Activity

	What   string
	Object string
	Path   string // of the image; "" without one
}

// activitySection lists what was done and what was refused, as far as the reader may know it.
func (v *visit) activitySection(rest string) error {
	if rest != "" {
		return meta.ErrNotFound
	}
	q := v.r.URL.Query()
	f := activityFilter{Query: v.searched(q.Get("q")), Act: q.Get("act"), From: q.Get("from"), To: q.Get("to")}
	if format := q.Get("format"); format != "" {
		return v.downloadActivities(f, format)
	}
	p := activityPage{activityFilter: f, Admin: v.viewer.Admin}
	var err error
	if p.Rows, err = v.activities(f, q.Get("after"), rowsMax+1); err != nil {
		return err
	}
	after := ""
	if len(p.Rows) > rowsMax {
		p.Rows = p.Rows[:rowsMax]
		after = p.Rows[rowsMax-1].Time.Format(time.RFC3339Nano)
	}
	p.First, p.Next = pages(v.r.URL, after)
	q.Del("after")
	q.Set("format", formatCSV)
	p.CSV = "?" + q.Encode()
	q.Set("format", formatJSON)
	p.JSON = "?" + q.Encode()
	return v.show(http.StatusOK, "activity.html", "Activity", "activity", p)
}

// activities returns the activities that match a filter, the newest first. If after is not empty, it is the time before
// which the list begins.
func (v *visit) activities(f activityFilter, after string, most int) (rows []activity, err error) {
	all, err := v.Activities()
	if err != nil {
		return nil, err
	}
	until, _ := time.Parse(time.RFC3339Nano, after) // otherwise the list begins with the last activity
	summary, pushes := api.Summaries(), map[meta.RepoName]bool{}
	for _, a := range all {
		if after != "" && !a.Time.Before(until) || !f.covers(a.Time) || !matchesAct(a, f.Act) {
			continue
		}
		row := describe(a, summary)
		if !strings.Contains(strings.ToLower(row.Who+" "+row.Object), strings.ToLower(f.Query)) {
			continue
		}
		sees, err := v.seesActivity(a, pushes)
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

// covers reports whether a time is on the days of the filter. The days are those of UTC, as all times of the console.
func (f activityFilter) covers(t time.Time) bool {
	day := t.UTC().Format(time.DateOnly)
	return day >= f.From && (f.To == "" || day <= f.To)
}

// Filtered reports whether the list may lack activities.
func (f activityFilter) Filtered() bool { return f != activityFilter{} }

// seesActivity reports whether the reader may know of an activity. Administrators may know of all. Others may know of
// their own, and of what was done in the repositories that they may push to. pushes remembers these repositories.
func (v *visit) seesActivity(a api.Activity, pushes map[meta.RepoName]bool) (bool, error) {
	switch {
	case v.viewer.Admin:
		return true, nil
	case a.Act == "login": // anybody can try any name
		return false, nil
	case a.Who == v.who.String() && !a.Time.Before(v.who.Since): // a deleted account may have had the name
		return true, nil
	case a.Repository == "" || !a.Done() && !v.who.Delegates(a.Repository.Namespace()):
		return false, nil
	}
	may, known := pushes[a.Repository]
	if !known {
		var err error
		if may, err = v.allowed(auth.Push, a.Repository); err != nil {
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

// describe says in words what an activity is. summary describes requests to the control API.
func describe(a api.Activity, summary func(string) string) activity {
	row := activity{Activity: a, What: a.Act}
	for _, known := range []struct{ act, did, tried string }{
		{"push", "Pushed", "Push"},
		{"delete", "Deleted", "Delete"},
		{"undelete", "Restored", "Restore"},
		{"import", "Imported", "Import"},
		{"login", "Signed in", "Sign in"},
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
	if a.Repository == "" {
		return row
	}
	name := string(a.Repository)
	row.Object, row.Path = name, imagesRoot+name
	switch {
	case strings.Contains(a.Reference, ":"):
		row.Object, row.Path = name+"@"+short(digest.Digest(a.Reference)), imagesRoot+name+"@"+a.Reference
	case a.Reference != "":
		row.Object, row.Path = name+":"+shortTag(meta.Tag(a.Reference)), imagesRoot+name+":"+a.Reference
	}
	return row
}

// Outcome says why an activity had no effect.
func (a activity) Outcome() string {
	text := map[string]string{"denied": "Not permitted", "refused": "Refused"}[a.Result]
	if text == "" {
		text = "Failed"
	}
	if a.Why != "" {
		text += ": " + a.Why
	}
	return text
}

// Search returns the field that filters the list.
func (p activityPage) Search() search { return search{p.Query, "Repository, tag or user"} }

// Says returns what the list has.
func (p activityPage) Says() string {
	return listed(len(p.Rows), p.Next != "", "activity", "activities")
}
