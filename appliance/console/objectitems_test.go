package console_test

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/test/faketime"
)

func TestAllRetentionRulesAreShownEditedAndPreviewed(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	r.push("web/shop", "1", "one")
	r.push("web/shop", "2", "old")
	r.push("web/shop", "2", "two")
	r.apply("RetentionPolicy", "{name: builds}", `{rules: [{repositories: [a/*]}, {repositories: [b/*], semver: <2.0.0},
		{repositories: [c/*]}, {repositories: [web/*], keep: {mostRecentlyPushedCount: 5}}]}`)
	root, before := r.visitor(r.admin.User, r.admin.Password), r.tags()
	const list, path = "/console/retention/", "/console/retention/change?name=builds"
	_, page := root.get(list)
	wantText(t, page, "Rule 4", "web/*", "versions &lt;2.0.0")
	form := root.form(path, "repositories-2", "", "semver-2", "", "repositories-3", "", "newest-4", "1",
		"repositories-5", "e/*")
	form.Set("do", "check")
	_, page, _ = root.post(path, form)
	wantText(t, page, "would delete 1 tag", "web/shop:1", "builds, rule 2", "web/shop:2", "Kept", "An ImagePruner deletes")
	if strings.Index(page, "spec.rules") < strings.Index(page, "would delete") {
		t.Error("the changed settings are missing, or come before the deleted tags")
	}
	form = filled(t, page)
	_, err := r.admin.Retain(t.Context(), api.RetentionRequest{Draft: form.Get("document")})
	if err == nil || r.tags() != before {
		t.Errorf("a draft was run: %v, %s", err, r.tags())
	}
	root.leads(path, form, list)
	wantText(t, r.stored("RetentionPolicy", "builds"), "[{'repositories':['a/*']},"+
		"{'repositories':['web/*'],'keep':{'mostRecentlyPushedCount':1}},{'repositories':['e/*']}]")
}

func TestAWebhooksSecretIsStoredAndNeverShown(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	root := r.visitor(r.admin.User, r.admin.Password)
	const list, path = "/console/webhooks/", "/console/webhooks/change"
	wantStored := func(name, value string) {
		t.Helper()
		doc, err := r.admin.Reveal(t.Context(), api.ObjectName{Kind: "Secret", Name: name})
		r.must(err)
		wantText(t, string(doc), base64.StdEncoding.EncodeToString([]byte(value)))
	}
	form := root.form(path, "object", "ci", "url", r.url, "suspend", "true", "signing", secret)
	form.Set("do", "check")
	_, page, _ := root.post(path, form)
	if strings.Contains(page, secret) {
		t.Error("the preview shows the secret")
	}
	root.leads(path, filled(t, page), list)
	wantText(t, r.stored("Webhook", "ci"), "'secretName':'webhook-ci'")
	wantStored("webhook-ci", secret)

	_, err := r.admin.ApplyObject(t.Context(), api.ApplyRequest{
		Document: "{apiVersion: v1, kind: Secret, metadata: {name: own}, stringData: {header.X-Key: other}}",
	})
	r.must(err)
	root.leads(path+"?name=ci", root.form(path+"?name=ci", "secret", "own", "signing", "012345"), list)
	root.post(path+"?name=ci", root.form(path+"?name=ci", "url", "invalid", "signing", "rejected"))
	wantStored("own", "012345")
	wantStored("own", "other")
}

func TestNoPageShowsTheURLOfAChatsWebhook(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	root := r.visitor(r.admin.User, r.admin.Password)
	r.apply("Webhook", "{name: ops}", "{url: '"+r.url+"/hunter2', format: Slack, suspend: true}")
	const list, path = "/console/webhooks/", "/console/webhooks/change?name=ops"
	_, listed := root.get(list)
	_, opened := root.get(path)
	form := filled(t, opened, "events", "Problem")
	form.Set("do", "check")
	_, preview, _ := root.post(path, form)
	if strings.Contains(listed+opened+preview, "hunter2") {
		t.Error("a page shows the URL")
	}

	root.leads(path, filled(t, preview), list)
	wantText(t, r.stored("Webhook", "ops"), "/hunter2'", "Problem")
	root.leads(path, root.form(path, "url", r.url+"/other"), list)
	wantText(t, r.stored("Webhook", "ops"), "/other'")
}

func TestAFormSaysThatItOmitsTheEndOfALongList(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	root := r.visitor(r.admin.User, r.admin.Password)
	for _, n := range []int{200, 201} {
		var mirrors []string
		for i := range n {
			mirrors = append(mirrors, fmt.Sprintf("{repository: r%d}", i))
		}
		r.apply("Upstream", "{name: far.test}", "{offline: true, mirror: ["+strings.Join(mirrors, ", ")+"]}")
		_, page := root.get("/console/upstreams/change?name=far.test")
		if said := strings.Contains(page, "The fields show the first 200"); said != (n > 200) {
			t.Errorf("with %d mirrors, the page has the warning: %t", n, said)
		}
	}
}
