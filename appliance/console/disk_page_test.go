package console_test

import (
	"net/url"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api"
)

func TestDiskIsFreedAfterALook(t *testing.T) {
	w, as := team(t)
	w.status.Pruning.Retention = &api.RetentionStatus{Rules: 1}
	_, text, _ := as["admin"].get("/console/disk/")
	for _, want := range []string{
		"60% of 100 B in use. Uploads are rejected at 90%.", "Preview", "payments/ledger",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("the page does not say %q", want)
		}
	}
	for _, step := range []struct{ do, did, says, next string }{
		{"collect", "collect", "Freed 3.0 GiB.", ""},
		{"free", "collect now (dry run)", "This would free 3.0 GiB.", "free-now"},
		{"free-now", "collect now", "Freed 3.0 GiB.", ""},
		{"retention", "retain (dry run)", `href="/console/images/web/shop:pr-1"`, "retention-now"},
		{"retention-now", "retain", "Deleted 1 tag.", ""},
	} {
		text := as["admin"].follow("/console/disk/", url.Values{"do": {step.do}})
		if did := w.did.taken(); did != step.did {
			t.Errorf("%s did %q", step.do, did)
		}
		if !strings.Contains(text, step.says) || strings.Contains(text, `name="do" value=`) != (step.next != "") ||
			!strings.Contains(text, step.next) {
			t.Errorf("%s: the page does not say %q with the button %q:\n%s", step.do, step.says, step.next, text)
		}
		if strings.Contains(text, "<script>alert") || strings.Contains(text, "2.14.0") != (step.do == "retention") {
			t.Errorf("%s: the page has a script, or is wrong about kept tags:\n%s", step.do, text)
		}
	}
	if _, text, _ = as["admin"].get("/console/disk/"); strings.Count(text, `href="/console/jobs/1-`) != 5 {
		t.Error("the page does not list what was started there")
	}
}
