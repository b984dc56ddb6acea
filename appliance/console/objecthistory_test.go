package console_test

import (
	"html"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"skerry.dev/skerry/test/faketime"
)

// earlierLink returns the first link of a page to the form with an earlier document.
func (v *visitor) earlierLink(path string) string {
	v.Helper()
	_, page := v.get(path)
	match := regexp.MustCompile(`href="([^"]*)">Open the earlier settings`).FindStringSubmatch(page)
	if match == nil {
		v.Fatalf("%s has no link to earlier settings:\n%s", path, content(page))
	}
	return html.UnescapeString(match[1])
}

func TestAFormOpensAnEarlierDocument(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	root := r.visitor(r.admin.User, r.admin.Password)
	const list, change = "/console/quotas/", "/console/quotas/change?name=web"
	r.apply("ResourceQuota", "{name: web, labels: {a: b}}", "{namespace: web, hard: {storage: 71Gi}}")
	first := r.stored("ResourceQuota", "web")
	root.leads(change, root.form(change, "size", "72Gi"), list)
	second := r.stored("ResourceQuota", "web")

	_, page := root.get(change)
	wantText(t, html.UnescapeString(page), "History", `spec.hard.storage: "71Gi" → "72Gi"`)
	earlier := root.earlierLink(change)
	_, page = root.get(earlier)
	wantText(t, page, "Nothing changes until you apply them.", `value="71Gi"`)
	if got := r.stored("ResourceQuota", "web"); got != second {
		t.Errorf("the link has changed the object to %s", got)
	}

	form := root.form(earlier)
	root.leads(earlier, form, list)
	if got := r.stored("ResourceQuota", "web"); got != first {
		t.Errorf("the restored object is %s, want %s", got, first)
	}
	root.leads(change, root.form(change, "size", "73Gi"), list)
	if status, _, _ := root.post(earlier, form); status != http.StatusConflict {
		t.Errorf("an outdated form: %d", status)
	}
	for _, before := range []string{"2001-01-01T00:00:00Z", "yesterday"} {
		if status, _ := root.get(change + "&before=" + before); status != http.StatusBadRequest {
			t.Errorf("before %s: %d", before, status)
		}
	}
}

func TestATeamRestoresItsDeletedPolicy(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	lead, member := r.account("lea", "registry-admin"), r.account("mira", "registry-editor")
	const team, forms = "/console/teams/web", "/console/teams/web/-/retention/"
	r.apply("RetentionPolicy", "{name: central}", "{rules: [{repositories: [vault/*]}]}")
	r.apply("RetentionPolicy", "{name: central}", "{rules: [{repositories: [safe/*]}]}")
	lead.leads(forms+"change", lead.form(forms+"change", "object", "builds", "newest", "71"), team)
	stored := r.stored("RetentionPolicy", "web/builds")
	lead.leads(forms+"delete?name=web/builds", nil, team)

	earlier := lead.earlierLink("/console/activity/")
	_, page := member.get("/console/activity/")
	if !strings.Contains(page, "mostRecentlyPushedCount") || strings.Contains(page, "Open the earlier") ||
		strings.Contains(page, "vault") {
		t.Errorf("a member sees:\n%s", content(page))
	}
	if status, _ := member.get(earlier); status != http.StatusForbidden {
		t.Errorf("a member opens the form: %d", status)
	}

	lead.leads(earlier, lead.form(earlier), team)
	if got := r.stored("RetentionPolicy", "web/builds"); got != stored {
		t.Errorf("the restored policy is %s, want %s", got, stored)
	}
}
