package harbor

import (
	"net/http"
	"strconv"
	"strings"
	"testing"
)

// failing lets the paths with a part fail. With the status 200, their total is one too high.
func (m mock) failing(part string, status int) mock {
	m.edit = func(r *http.Request, response *http.Response) {
		if strings.Contains(r.URL.Path+"?", part) {
			total, _ := strconv.Atoi(response.Header.Get("X-Total-Count"))
			response.Header.Set("X-Total-Count", strconv.Itoa(total+1))
			response.StatusCode = status
		}
	}
	return m
}

func TestAnUnreadSettingOnlyMakesTheResultStricter(t *testing.T) {
	_, complete := facts(t, recorded(t, "").export(t, ""))
	allowed := strings.Join(complete, "\n") + "\n"
	for _, c := range []struct {
		path   string
		status int
		fact   string
	}{
		{"retentions/", 500, "!RetentionPolicy cache"},
		{"retentions/", 404, "Upstream cache"},
		{"webhook/", 500, "RetentionPolicy cache"},
		{"replication/", 500, "RetentionPolicy cache"},
		{"CVEAllowlist", 500, "RetentionPolicy cache"},
		{"/artifacts", 500, "RetentionPolicy cache"},
		{"/artifacts", 200, "RetentionPolicy cache"},
		{"/users?", 200, "RetentionPolicy cache"},
		{"/members", 500, "RetentionPolicy cache"},
		{"/quotas", 200, "RetentionPolicy cache"},
		{"/quotas", 500, "!RoleBinding "},
		{"/registries", 500, "!Upstream cache"},
		{"immutabletagrules", 500, "!RoleBinding "},
		{"immutabletagrules", 200, "!RoleBinding "},
		{"immutabletagrules", 404, "!RetentionPolicy cache"},
	} {
		output := recorded(t, "").failing(c.path, c.status).export(t, "")
		if !strings.Contains(output, "omitted: unread ") {
			t.Errorf("%+v: the setting is not reported", c)
		}
		wantFacts(t, output, c.fact)
		_, permissions := facts(t, output)
		for _, p := range permissions {
			if !strings.Contains(allowed, p+"\n") {
				t.Errorf("%+v: new permission %s", c, p)
			}
		}
	}
	wantFacts(t, recorded(t, `"quotas": []`).failing("/quotas", 200).export(t, ""), "!RoleBinding ")
}

func TestHarbor25CountsItsAdministrator(t *testing.T) {
	m := recorded(t, `"systeminfo": {"auth_mode": "db_auth", "harbor_version": "v2.5.6-0a1b2c3d"}`)
	if m.failing("/users?", 200).export(t, "") != m.export(t, "") {
		t.Error("the total of users changes the result")
	}
}

func TestTheOutputNamesNewImmutableTagsAndWiderRobots(t *testing.T) {
	const pull = `{"resource": "repository", "action": "pull"}`
	const shop = `"expires_at": -1, "permissions": [{"kind": "project", "namespace": "shop", "access": `
	output := recorded(t, `"projects/2/immutabletagrules": [{
		"scope_selectors": {"repository": [{"kind": "doublestar", "decoration": "repoMatches", "pattern": "**"}]},
		"tag_selectors": [{"kind": "doublestar", "decoration": "excludes", "pattern": "{main,latest,pr-*}"}]}],
		"robots": [{"name": "puller", `+shop+`[`+pull+`]}]},
			{"name": "lister", `+shop+`[`+pull+`, {"resource": "repository", "action": "list"}]}]}]`).export(t, "")
	for text, want := range map[string]bool{
		`the tags ["main" "pr-*"] become immutable`: true, `except: "latest"`: true,
		`list the repositories of shop, which robot "puller"`: true, `which robot "lister"`: false,
	} {
		if strings.Contains(output, text) != want {
			t.Errorf("the output has %s: %t", text, !want)
		}
	}
}

// The counts and the warnings decide the exit code.
func TestARobotThatOnlyPullsCountsAsExact(t *testing.T) {
	translate := func(robots string) *Result {
		h, err := recorded(t, `"robots": [`+robots+`]`).client().Read(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		for i := range h.projects {
			h.projects[i].robots = nil
		}
		return Translate(h, Options{})
	}
	want := translate("")
	want.Exact++
	got := translate(`{"name": "puller", "expires_at": -1, "permissions": [
		{"kind": "project", "namespace": "shop", "access": [{"resource": "repository", "action": "pull"}]}]}`)
	if got.Summary() != want.Summary() || len(got.Warnings) != len(want.Warnings) || len(got.Notes) != 1 {
		t.Errorf("got %s, want %s; warnings %q, notes %q", got.Summary(), want.Summary(), got.Warnings, got.Notes)
	}
}
