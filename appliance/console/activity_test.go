package console_test

import (
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
)

func TestActivityIsOnlyForThoseWhoMayKnow(t *testing.T) {
	w, as := team(t)
	as["lead"] = w.browser().signIn("lea", w.account("lea", false))
	w.grant("registry-admin", meta.SubjectUser, "lea", "web")
	did := func(who, act string, repo meta.RepoName, reference, result string) {
		w.activities = append([]api.Activity{{
			Time: time.Now(), Who: who, From: "192.0.2.7:99", Act: act, Repository: repo, Reference: reference, Result: result,
			Why: hostile,
		}}, w.activities...)
	}
	did("mira", "push", "web/shop", "own", "done")
	did("token:ci", "push", "web/shop", "other", "done")
	did("token:ci", "push", "web/shop", "refused", "denied")
	did("token:ci", "push", "payments/ledger", "hidden", "done")
	did("mira", "login", "", "", "failed")
	did("root", "POST "+api.Prefix+"/cluster/members/b/drain", "", "", "done")
	did("ann", "pull", "web/shop", "blocked", "denied")
	did("token:ci", "pull", "web/shop", "pod", "denied")
	did("token:ci", "pull", "payments/ledger", "foreign", "denied")
	did("token:ci", "pull", "web/shop", "former", "denied")
	w.activities[0].Former = true
	all := []string{
		":blocked", ":pod", ":own", ":other", ":refused", ":former", ":hidden", ":foreign", "Sign in", "Drain a node",
		"192.0.2.7",
	}
	visible := map[string]int{"admin": len(all), "lead": 6, "push": 4, "pull": 1} // how many of all the reader sees
	for who, sees := range visible {
		_, text, _ := as[who].get("/console/activity/")
		for i, part := range all {
			if strings.Contains(text, part) != (i < sees) {
				t.Errorf("%s sees %s: %t", who, part, i >= sees)
			}
		}
		if strings.Contains(text, "<script>alert") {
			t.Errorf("for %s, a reason is not text", who)
		}
	}
}

func TestActivityIsFiltered(t *testing.T) {
	w, as := team(t)
	for i := range 120 {
		act, result := "push", "done"
		if i%2 == 0 {
			act, result = "delete", "failed"
		}
		w.activities = append(w.activities, api.Activity{
			Time: time.Unix(int64(2000-i), 0), Who: "ann", Act: act, Repository: "web/shop", Reference: fmt.Sprintf("v%03d", i),
			Result: result,
		})
	}
	for query, want := range map[string][2]int{ // the rows on the first page, and on all pages
		"": {50, 120}, "?q=v01": {10, 10}, "?act=push": {50, 60}, "?act=refused": {50, 60},
		"?act=admin": {0, 0}, "?q=none": {0, 0}, "?from=1970-01-01&to=1970-01-01": {50, 120}, "?from=1970-01-02": {0, 0},
		"?to=1969-12-31": {0, 0},
	} {
		_, text, _ := as["admin"].get("/console/activity/" + query)
		first := strings.Count(text, "web/shop:v") / 2 // each name appears in a link and in its text
		all := first
		for strings.Contains(text, "Next page") {
			_, next, _ := strings.Cut(text, `<nav class="sk-line" aria-label="Pagination">`)
			for _, link := range strings.Split(next, `href="`)[1:] {
				next, _, _ = strings.Cut(link, `"`)
			}
			_, text, _ = as["admin"].get("/console/activity/" + strings.ReplaceAll(next, "&amp;", "&"))
			all += strings.Count(text, "web/shop:v") / 2
		}
		if first != want[0] || all != want[1] {
			t.Errorf("%s: %d rows, and %d in all, want %v", query, first, all, want)
		}
	}
}

func TestAPageKeepsActivitiesWithEqualTimesTogether(t *testing.T) {
	w, as := team(t)
	for range 60 {
		w.activities = append(w.activities, api.Activity{Time: time.Unix(1, 0), Who: "twin", Act: "push", Result: "done"})
	}
	if _, text, _ := as["admin"].get("/console/activity/"); strings.Count(text, ">twin<") != 60 {
		t.Errorf("the page has %d of 60 activities", strings.Count(text, ">twin<"))
	}
}

func TestUnknownActivityIsNotNone(t *testing.T) {
	w, as := team(t)
	want := func(who, warning string) {
		t.Helper()
		_, text, _ := as[who].get("/console/activity/")
		wantText(t, text, warning, "The list is incomplete")
		_, _, answer := as[who].get("/console/activity/?format=csv")
		wantText(t, answer.Get("Content-Disposition"), "activity-incomplete.csv")
	}
	w.members = []api.Member{{Name: "a", Here: true}, {Name: "b"}}
	want("admin", "these nodes are unreachable: b.")
	want("push", "a node is unreachable.")
	w.members, w.stuck = nil, meta.ErrUnavailable
	want("push", "may lack the latest changes")
}

func TestActivityIsDownloaded(t *testing.T) {
	w, as := team(t)
	w.activities = []api.Activity{
		{Time: time.Unix(90000, 0), Who: "=1+1", From: "192.0.2.7", Act: "login", Result: "failed", Why: `wrong, "really"`},
		{
			Time: time.Unix(0, 0), Who: "root", From: "192.0.2.7", Act: "push", Repository: "web/shop", Reference: "1",
			Result: "done",
		},
	}
	const head = "time,who,from,act,repository,reference,result,why\n"
	for _, file := range []struct{ who, query, want string }{
		{"admin", "?format=csv&from=1970-01-02", head +
			"1970-01-02T01:00:00Z,'=1+1,192.0.2.7,login,,,failed,\"wrong, \"\"really\"\"\"\n"},
		{"push", "?format=csv", head + "1970-01-01T00:00:00Z,root,,push,web/shop,1,done,\n"},
		{"push", "?format=json", `[{"time":"1970-01-01T00:00:00Z","who":"root","act":"push","repository":"web/shop",` +
			`"reference":"1","result":"done"}]` + "\n"},
		{"pull", "?format=json", "[]\n"},
	} {
		_, text, answer := as[file.who].get("/console/activity/" + file.query)
		if text != file.want || !strings.HasPrefix(answer.Get("Content-Disposition"), "attachment") {
			t.Errorf("%s for %s: %q\n%s", file.query, file.who, answer.Get("Content-Disposition"), text)
		}
	}
	if status, _, _ := as["admin"].get("/console/activity/?format=exe"); status != http.StatusBadRequest {
		t.Errorf("another format: %d", status)
	}
}

func TestAuditLogSaysWhatTheConsoleDid(t *testing.T) {
	faketime.Parallel(t)
	file := filepath.Join(t.TempDir(), "audit")
	r := startRegistry(t, func(c *appliance.Config) { c.AuditLog = file })
	r.push("web/shop", "1", "one")
	r.push("web/shop", "2", "one")
	page, err := r.admin.Tags(t.Context(), api.TagsQuery{Repository: "web/shop"})
	r.must(err)
	const repo = "/console/images/web/shop"
	form := url.Values{"digest": {page.Items[0].Digest.String()}, "to": {repo}}
	r.visitor(r.admin.User, r.admin.Password).leads(repo+"/-/delete", form, repo)
	text, err := os.ReadFile(file)
	r.must(err)
	found := 0
	for line := range strings.Lines(string(text)) {
		if strings.Contains(line, `"how":"console"`) {
			found++
			wantText(t, line, `"act":"delete"`, `"who":"admin"`, `"tags":["1","2"]`)
		}
	}
	if found != 1 || !strings.Contains(string(text), `"how":"password"`) {
		t.Errorf("%d records are of the console:\n%s", found, text)
	}
}
