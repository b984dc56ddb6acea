package console_test

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
)

// A fleet answers for a centre. It knows only the selector kind=ship, which selects all sites.
type fleet struct {
	api.Operator

	sites    []api.SiteStatus
	rollouts api.Rollouts
}

func (f *fleet) Sites(_ context.Context, q api.SitesQuery) ([]api.SiteStatus, error) {
	if q.Selector != "" && q.Selector != "kind=ship" {
		return nil, fmt.Errorf("%w: want labels", api.ErrInvalid)
	}
	other := func(s api.SiteStatus) bool { return q.State != "" && s.State != q.State }
	return slices.DeleteFunc(slices.Clone(f.sites), other), nil
}

func (f *fleet) Site(_ context.Context, name string) (api.SiteStatus, error) {
	if name != f.sites[0].Name {
		return api.SiteStatus{}, meta.ErrNotFound
	}
	return f.sites[0], nil
}

func (f *fleet) Rollouts(_ context.Context, name string) (api.Rollouts, error) {
	if name != "" && name != "base" {
		return api.Rollouts{}, meta.ErrNotFound
	}
	return f.rollouts, nil
}

func (*fleet) RolloutHistory(context.Context, string) ([]api.RolloutRevision, error) {
	return []api.RolloutRevision{{Revision: "sha256:ef", Change: hostile}}, nil
}

// centre gives the world 250 sites and a rollout.
func (w *world) centre() *fleet {
	f := &fleet{sites: []api.SiteStatus{
		{
			Name: "ship-9", State: api.StateFailed, Ready: 3, Images: 4, ToComeBytes: 310 << 20, DiskPercent: 97,
			Seen: time.Date(2026, 12, 4, 8, 0, 0, 0, time.UTC), Problem: "disk full: " + hostile, Version: hostile,
			Labels: map[string]string{"kind": "ship"}, Notes: []string{"a pod uses team/db:1"},
			Health: &api.SiteHealth{
				Problems: []api.SiteProblem{{Level: "critical", Reason: "DiskFailed", Title: hostile}},
				Requests: api.Requests{Images: []api.RequestedImage{{Name: "vendor.example/tool:v1", By: hostile}}},
			},
			Rollouts: []api.SiteRollout{
				{Name: "base", State: api.StateFailed, Problems: []string{hostile}, Missing: []string{"team/pay:4.2"}},
			},
		},
		{Name: "mine-2", State: api.StateByDisk, Ready: 2, Images: 4},
		{Name: "ship-1", State: api.StateLoading, ReadyBy: time.Date(2200, 1, 2, 3, 4, 0, 0, time.UTC)},
	}}
	for n := range 247 {
		f.sites = append(f.sites, api.SiteStatus{Name: fmt.Sprint("shop-", n), State: api.StateReady})
	}
	f.rollouts.Withdrawals = []api.Withdrawal{{Repository: "team/pay", Tag: "4.1", Digest: "sha256:ab"}}
	f.rollouts.Rollouts = []api.RolloutStatus{{
		Name: "base", State: api.StateDegraded, Problem: "no tag matches", Sites: 250, Ready: 247, Table: f.sites,
		Names: []string{"team/db:2@sha256:cd"},
	}}
	w.did.Operator, w.hasSites = f, true
	return f
}

func TestPagesOfACentre(t *testing.T) {
	w, as := team(t)
	f := w.centre()
	table := []string{
		`href="/console/sites/ship-9"`, "3/4", "310 MiB", "97 %", "2026-12-04T08:00:00Z", "disk full: ", "By disk",
		"next disk", "never", "2200-01-02 03:04 UTC", "250 sites: 1 Failed, 1 Loading, 1 By disk, 247 Ready",
		"Degraded", "no tag matches", "team/pay:4.1@sha256:ab", `"Health">critical<`, `"Health">unknown<`,
	}
	for path, wants := range map[string][]string{
		"/console/sites/":        append([]string{`href="/console/rollouts/base"`, "247/250"}, table...),
		"/console/rollouts/base": append([]string{"247 of 250 ready", ">team/db<", ">2<", `title="sha256:cd"`}, table...),
		"/console/sites/ship-9": {
			"3 of 4 ready, 310 MiB remaining", "kind=ship", "a pod uses team/db:1", "team/pay:4.2", "(DiskFailed)",
			"vendor.example/tool:v1",
		},
	} {
		status, text, _ := as["admin"].get(path)
		for _, want := range append(wants, `href="/console/sites/" aria-current="page"`) {
			if !strings.Contains(text, want) {
				t.Errorf("%s (%d) does not say %q", path, status, want)
			}
		}
		if strings.Contains(text, "<script>") || strings.Contains(text, "\u202e") || strings.Contains(text, "restored") {
			t.Errorf("%s shows a report without escaping it, or a hold", path)
		}
		for who, want := range map[string]int{"anonymous": http.StatusSeeOther, "push": http.StatusForbidden} {
			if status, text, _ := as[who].get(path); status != want || strings.Contains(text, ">Sites<") {
				t.Errorf("%s gets %d for %s, want %d and no menu entry", who, status, path, want)
			}
		}
	}
	f.rollouts.Hold = &api.Hold{}
	for _, path := range []string{"/console/sites/", "/console/rollouts/base"} {
		_, text, _ := as["admin"].get(path)
		wantText(t, text, "skerry rollout resume --restored")
	}
}

func TestTheTableOfSitesIsPagedAndFiltered(t *testing.T) {
	w, as := team(t)
	w.centre()
	for _, c := range []struct {
		path         string
		status, rows int
		text         string
	}{
		{"sites/", http.StatusOK, 100, `href="/console/sites/?page=2"`},
		{"sites/?page=2", http.StatusOK, 100, ">shop-97<"},
		{"sites/?page=9223372036854775807", http.StatusOK, 50, "Page 3 of 3"},
		{"sites/?q=kind=ship&state=Ready", http.StatusOK, 100, "?page=2&amp;q=kind%3Dship&amp;state=Ready"},
		{"sites/?state=Failed", http.StatusOK, 1, `value="Failed" selected`},
		{"sites/?state=Away", http.StatusOK, 0, "No site matches"},
		{"sites/?q=kind", http.StatusBadRequest, 0, "ant labels"},
		{"sites/?page=0", http.StatusBadRequest, 0, "is invalid"},
		{"sites/unknown", http.StatusNotFound, 0, ""},
		{"rollouts/base?page=3", http.StatusOK, 50, `href="/console/rollouts/base?page=1"`},
		{"rollouts/unknown", http.StatusNotFound, 0, ""},
		{"rollouts/", http.StatusSeeOther, 0, ""},
	} {
		status, text, _ := as["admin"].get("/console/" + c.path)
		rows := strings.Count(text, `data-label="Seen"`)
		if status != c.status || rows != c.rows || !strings.Contains(text, c.text) {
			t.Errorf("%s: status %d with %d rows, want %d with %d and %q", c.path, status, rows, c.status, c.rows, c.text)
		}
	}
}

func TestARegistryWithoutSitesDoesNotMentionThem(t *testing.T) {
	_, as := team(t)
	if _, text, _ := as["admin"].get("/console/"); strings.Contains(strings.ToLower(text), "sites") {
		t.Error("the first page mentions sites")
	}
}

func TestTheFirstSiteIsReachedFromThePageOfNodes(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	root := r.visitor(r.admin.User, r.admin.Password)
	for path, want := range map[string]string{
		"nodes/": `href="/console/sites/-/new"`, "sites/": "There is no site yet.", "rollouts/-/change": "Add a rollout",
	} {
		_, page := root.get("/console/" + path)
		wantText(t, page, want)
	}
	for _, path := range []string{
		"sites/a", "sites/-/token?name=a", "sites/-/change?name=a", "sites/-/delete?name=a", "rollouts/a",
	} {
		if status, _ := root.get("/console/" + path); status != http.StatusNotFound {
			t.Errorf("%s has the status %d, want 404", path, status)
		}
	}
}

// A tokenlessCentre creates sites, but no join tokens.
type tokenlessCentre struct{ api.Operator }

func (tokenlessCentre) SiteToken(context.Context, api.SiteTokenRequest) (api.SiteToken, error) {
	return api.SiteToken{}, meta.ErrUnavailable
}

func TestAReloadDoesNotCreateASiteWithoutATokenAgain(t *testing.T) {
	w, as := team(t)
	w.did.Operator = tokenlessCentre{}
	form := url.Values{"name": {"ship"}, "form-id": {"1"}}
	_, page, head := as["admin"].post("/console/sites/-/new", form)
	wantText(t, page, "The site ship was created.", "New token")
	if !strings.Contains(head.Get("Set-Cookie"), "skerry-sent=") {
		t.Error("the form is not marked as sent")
	}
}
