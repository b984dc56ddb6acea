package console

import (
	"cmp"
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/meta"
)

const (
	sitesKey     = "sites"
	sitesRoot    = root + sitesKey + "/"
	rolloutsRoot = root + "rollouts/"
	sitesPerPage = 100
)

// A sitesPage has the rollouts of a centre, and the table of its sites.
type sitesPage struct {
	api.Rollouts

	Selector, State string // the values of the filter form
	Wrong           string // why the filter is invalid
	Table           siteTable
}

// Search returns the field for the selector.
func (p sitesPage) Search() searchField {
	return searchField{p.Selector, "Labels, for example kind=ship"}
}

// States returns the states that the filter offers.
func (sitesPage) States() []string { return api.SiteStates() }

// A siteTable is one page of the table that skerry site list prints.
type siteTable struct {
	Rows        []siteRow
	Says        string // the number of sites on all pages, by state
	First, Next string // as in [imagesPage]
}

// A siteRow is a site in the table.
type siteRow struct{ api.SiteStatus }

// Estimate returns the words that replace the time at which the site is ready, or "" if the time is shown.
func (s siteRow) Estimate() string {
	switch {
	case s.State == api.StateByDisk && s.Ready < s.Images:
		return "next disk"
	case s.ReadyBy.IsZero():
		return "–"
	case time.Until(s.ReadyBy) < time.Minute:
		return "soon"
	}
	return ""
}

// LabelText returns the labels in the form of a selector.
func (s siteRow) LabelText() string { return labelText(s.Labels) }

// A sitePage shows one site.
type sitePage struct {
	siteRow

	Crumbs []breadcrumb
}

// A rolloutPage shows one rollout.
type rolloutPage struct {
	api.RolloutStatus

	Crumbs      []breadcrumb
	Withdrawals []api.Withdrawal
	Hold        *api.Hold
	Shown       siteTable
	History     []api.RolloutRevision
	NoHistory   string         // why the history is unknown
	Others      []selectOption // the rollouts to which this one can be promoted
}

// sitesSection shows the table of sites, or the site called rest.
func (pr *pageRequest) sitesSection(rest string) error {
	if strings.HasPrefix(rest, "-/") {
		return pr.sitesForm(rest)
	}
	if rest == "" {
		return pr.sites()
	}
	s, err := pr.apiClient().Site(pr.r.Context(), rest)
	if err != nil {
		return err
	}
	p := sitePage{siteRow{s}, []breadcrumb{{"Sites", sitesRoot}, {s.Name, sitesRoot + s.Name}}}
	return pr.show(http.StatusOK, "site.html", "Site "+s.Name, sitesKey, p)
}

func (pr *pageRequest) sites() (err error) {
	query, status := pr.r.URL.Query(), http.StatusOK
	p := sitesPage{Selector: query.Get("q"), State: query.Get("state")}
	if p.Rollouts, err = pr.apiClient().Rollouts(pr.r.Context(), ""); err != nil {
		return err
	}
	all, err := pr.apiClient().Sites(pr.r.Context(), api.SitesQuery{Selector: p.Selector, State: p.State})
	if refused, is := errors.AsType[*api.Failure](err); is && refused.Code == http.StatusBadRequest {
		status, p.Wrong = refused.Code, inWords(refused)
	} else if err != nil {
		return err
	}
	if p.Table, err = siteTableOf(all, pr.r.URL); err != nil {
		return err
	}
	return pr.show(status, "sites.html", "Sites", sitesKey, p)
}

// rolloutsSection shows the rollout called rest. The list of rollouts is on the page of the sites.
func (pr *pageRequest) rolloutsSection(rest string) error {
	if rest == "" {
		pr.redirect(sitesRoot)
		return nil
	}
	if strings.Contains("/"+rest, "/-/") {
		return pr.rolloutsForm(rest)
	}
	all, err := pr.apiClient().Rollouts(pr.r.Context(), rest)
	if err != nil || len(all.Rollouts) == 0 {
		return cmp.Or(err, meta.ErrNotFound)
	}
	p := rolloutPage{RolloutStatus: all.Rollouts[0], Withdrawals: all.Withdrawals, Hold: all.Hold}
	p.Crumbs = []breadcrumb{{"Sites", sitesRoot}, {"Rollout " + p.Name, rolloutsRoot + p.Name}}
	if p.Shown, err = siteTableOf(p.Table, pr.r.URL); err != nil {
		return err
	}
	if p.History, err = pr.apiClient().RolloutHistory(pr.r.Context(), p.Name); err != nil {
		p.NoHistory = inWords(err)
	}
	if all, err = pr.apiClient().Rollouts(pr.r.Context(), ""); err != nil {
		return err
	}
	for _, other := range all.Rollouts {
		if other.Name != p.Name {
			p.Others = append(p.Others, selectOption{Value: other.Name, Name: other.Name})
		}
	}
	return pr.show(http.StatusOK, "rollout.html", "Rollout "+p.Name, sitesKey, p)
}

// siteTableOf returns the page of a table that the address names. Beyond the end, it returns the last page, because
// sites leave a filtered table while the reader turns the pages.
func siteTableOf(all []api.SiteStatus, at *url.URL) (t siteTable, err error) {
	query := at.Query()
	page, err := strconv.Atoi(cmp.Or(query.Get("page"), "1"))
	if err != nil || page < 1 {
		return t, api.ErrInvalid
	}
	pages := max(1, (len(all)+sitesPerPage-1)/sitesPerPage)
	page = min(page, pages)
	for _, s := range all[(page-1)*sitesPerPage : min(page*sitesPerPage, len(all))] {
		t.Rows = append(t.Rows, siteRow{s})
	}
	link := func(n int) string {
		query.Set("page", strconv.Itoa(n))
		return at.EscapedPath() + "?" + query.Encode()
	}
	t.Says = sitesByState(all)
	if page > 1 {
		t.First = link(1)
	}
	if page < pages {
		t.Next = link(page + 1)
	}
	if pages > 1 {
		t.Says += ". Page " + strconv.Itoa(page) + " of " + strconv.Itoa(pages)
	}
	return t, nil
}

// sitesByState counts sites, for example "3 sites: 1 Failed, 2 Ready".
func sitesByState(all []api.SiteStatus) string {
	counts := map[string]int{}
	for _, s := range all {
		counts[s.State]++
	}
	var parts []string
	for _, state := range api.SiteStates() {
		if n, text := counts[state], siteLabel(state).Text; n > 0 {
			parts = append(parts, human.Count(n, text, text))
		}
	}
	return human.Count(len(all), "site", "sites") + ": " + strings.Join(parts, ", ")
}

// siteLabel returns the label for the state of a site or of a rollout. An unknown state gets a warning.
func siteLabel(state string) label {
	text := cmp.Or(map[string]string{
		api.StateByDisk: "By disk", api.StateNeverSeen: "Never seen", api.StateDuplicateLogin: "Duplicate credentials",
	}[state], state)
	switch state {
	case api.StateReady:
		return label{"pf-m-green", "ok", text}
	case api.StateFailed, api.StateDuplicateLogin, api.StateDegraded:
		return label{"pf-m-red", "danger", text}
	case api.StateLoading, api.StateProgressing, api.StateWaiting, api.StatePaused:
		return label{"pf-m-blue", "clock", text}
	case api.StateByDisk:
		return label{"pf-m-blue", "disk", text}
	}
	return label{"pf-m-orange", "warning", text}
}
