package console

import (
	"cmp"
	"errors"
	"net/http"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/meta"
)

// An activityPage lists the recorded actions of users and robots.
type activityPage struct {
	api.ActivityPage

	Query       api.ActivityQuery
	Filtered    bool
	Admin       bool
	Error       string // what is wrong with the filter
	First, Next string
	CSV, JSON   string // the URLs from which the list can be downloaded

	Earlier func(api.NamedActivity) string // is [pageRequest.earlierForm]
}

// activitySection lists the successful and the refused actions that the reader may see.
func (pr *pageRequest) activitySection(rest string) error {
	if rest != "" {
		return meta.ErrNotFound
	}
	form := pr.r.URL.Query()
	q := api.ActivityQuery{
		Search: pr.searchTerm(form.Get("q")), Kind: form.Get("act"), From: form.Get("from"), To: form.Get("to"),
	}
	if format := form.Get("format"); format != "" {
		return pr.downloadActivities(q, format)
	}
	p := activityPage{Query: q, Filtered: q != api.ActivityQuery{}, Admin: pr.viewer.Admin, Earlier: pr.earlierForm}
	q.Limit, q.Continue = rowsMax, form.Get("after")
	if q.To != "" && q.From > q.To {
		p.Error = "The date in “From” is after the date in “to”. Change one of them."
		return pr.show(http.StatusOK, "activity.html", "Activity", "activity", p)
	}

	var err error
	p.ActivityPage, err = pr.Activities(pr.r, q)
	if invalid := searchError(q.Search); invalid != "" && errors.Is(err, api.ErrInvalid) {
		p.Error, err = invalid, nil
	}
	if err := cmp.Or(err, pr.checkPage(len(p.Items))); err != nil {
		return err
	}
	p.First, p.Next = pages(pr.r.URL, p.Continue)
	form.Del("after")
	form.Set("format", formatCSV)
	p.CSV = "?" + form.Encode()
	form.Set("format", formatJSON)
	p.JSON = "?" + form.Encode()
	return pr.show(http.StatusOK, "activity.html", "Activity", "activity", p)
}

// Link returns the path of an activity's image or repository.
func (activityPage) Link(a api.NamedActivity) string { return imagesRoot + a.Target }

// Search returns the field that filters the list.
func (p activityPage) Search() searchField {
	return searchField{p.Query.Search, "Repository, tag or user"}
}

// Says returns the number of listed activities, as text.
func (p activityPage) Says() string {
	return cmp.Or(p.Error, p.Incomplete, listed(len(p.Items), p.Next != "", "activity", "activities"))
}
