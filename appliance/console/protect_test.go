package console_test

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/test/faketime"
)

func TestProtectedTagsStay(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	r.push("web/shop", "1", "one")
	r.push("web/shop", "2", "two")
	admin, mira := r.visitor(r.admin.User, r.admin.Password), r.account("mira", "registry-admin")
	const page = "/console/images/web/shop"
	protect := url.Values{"tag": {"1"}, "to": {page}}
	result := admin.leads(page+"/-/protect", protect, page)
	wantText(t, result, "Nobody can change or delete 1 in web/shop now.", "protected")
	for path, button := range map[string]string{page: `aria-label="Select 1"`, page + ":1": "Delete tag"} {
		if _, text := mira.get(path); strings.Contains(text, button) || !strings.Contains(text, "rotected</span>") {
			t.Errorf("%s offers to delete a protected tag, or has no lock", path)
		}
	}
	text := mira.leads(page+"/-/delete", url.Values{"tag": {"1", "2"}, "to": {page}}, page)
	wantText(t, text, "1 tag was deleted: 2.", "web/shop:1 is unchanged")

	const rules = page + "?view=protected"
	pattern := url.Values{"tags": {"v*"}, "except": {"*-rc*"}, "to": {rules}}
	wantText(t, admin.leads(page+"/-/protect", pattern, rules), "v*", "*-rc*", "web/shop")
	rule := url.Values{"repositories": {"web/shop"}, "tags": {"1"}, "except": {""}, "to": {rules}}
	wantText(t, admin.leads(page+"/-/unprotect", rule, rules), "can change 1 in web/shop again", "v*")
	wantText(t, admin.leads(page+"/-/unprotect", rule, rules), "was already removed")
	wantText(t, mira.leads(page+"/-/delete", url.Values{"tag": {"1"}, "to": {page}}, page), "1 tag was deleted: 1.")
}

func TestATeamSetsAndSeesItsRules(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	r.push("web/shop", "build-1", "one")
	r.push("web/shop", "v1", "two")
	r.push("web/other", "build-2", "three")
	admin, mira := r.visitor(r.admin.User, r.admin.Password), r.account("mira", "registry-admin")
	editor, viewer := r.account("dan", "registry-editor"), r.account("vic", "registry-viewer")
	const team, repo, form = "/console/teams/web", "/console/images/web/shop", "/console/teams/web/-/retention/change"
	// The builds are young now, but not at the next run.
	r.must(r.applyPruner(time.Now().UTC().Add(12 * time.Hour).Hour()))
	_, page := mira.get(form)
	_, ofShop := admin.get("/console/teams/shop/-/retention/change")
	wantText(t, ofShop, "for example shop/*")
	policy := filled(t, page, "object", "builds", "tags", "build-*", "pushed", "1h")
	wantText(t, mira.leads(form, policy, team), "retentionpolicy/web/builds is created", "will delete 2 tags")
	mira.leads(repo+"/-/protect", url.Values{"tags": {"v*"}}, repo)
	admin.leads(repo+"/-/protect", url.Values{"tags": {"gold"}}, repo)

	for path, deleted := range map[string]string{team: "2 tags", repo: "1 tag", repo + "?view=protected": "1 tag"} {
		_, page = editor.get(path)
		wantText(t, page, "build-* in web/*", "will delete "+deleted, "Administrators of web", "Registry administrators")
		if _, seen := viewer.get(path); strings.Contains(page, "/-/unprotect") || strings.Contains(seen, "build-*") {
			t.Errorf("%s offers an editor to remove a rule, or shows a viewer the rules", path)
		}
	}
	central := url.Values{"repositories": {"web/shop"}, "tags": {"gold"}}
	if status, _, _ := mira.post(team+"/-/unprotect", central); status != http.StatusForbidden {
		t.Errorf("she removes a central rule: status %d", status)
	}
	own := url.Values{"owner": {"web"}, "repositories": {"web/shop"}, "tags": {"v*"}}
	wantText(t, mira.leads(team+"/-/unprotect", own, team), "can change v* in web/shop again")

	const ofAdmin = "/console/retention/change?name=web/builds"
	_, page = admin.get(ofAdmin)
	wantText(t, admin.leads(ofAdmin, filled(t, page, "newest", "3"), "/console/retention/"),
		"web/builds is configured", "Change web/builds")
	wantText(t, mira.leads(team+"/-/retention/delete?name=web/builds", nil, team), "No retention policy applies")
}

// applyPruner schedules the nightly run for an hour of the day.
func (r *registry) applyPruner(hour int) error {
	_, err := r.admin.ApplyObject(r.Context(), api.ApplyRequest{Document: fmt.Sprintf(`{kind: ImagePruner,
  apiVersion: imageregistry.operator.openshift.io/v1, metadata: {name: cluster},
  spec: {schedule: "0 %d * * *"}}`, hour)})
	return err
}
