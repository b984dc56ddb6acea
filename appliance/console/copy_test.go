package console_test

import (
	"net/http"
	"net/url"
	"strings"
	"testing"
)

func TestTagsPointWhereTheyAreTold(t *testing.T) {
	r := startRegistry(t)
	r.push("web/shop", "1", "old")
	old := r.tags()
	r.push("web/shop", "1", "new")
	mira := r.account("mira", "registry-editor")
	const page = "/console/images/web/shop:1"
	_, text := mira.get(page)
	text = mira.leads("/console/images/web/shop/-/point", form(t, text, "/console/images/web/shop/-/point"), page)
	wantText(t, text, "web/shop:1 points to "+strings.TrimPrefix(old, "1="), "Previously, it pointed to ")
	if got := r.tags(); got != old {
		t.Errorf("the tags are %s, want %s", got, old)
	}
	mira.leads(page+"/-/copy", url.Values{"typed": {"stable"}}, "/console/images/web/shop:stable")
	mira.leads(page+"/-/copy", url.Values{"typed": {"web/copy:1"}}, "/console/images/web/copy:1")
	if got := r.tags(); got != old+" stable="+strings.TrimPrefix(old, "1=") {
		t.Errorf("after copying, the tags are %s", got)
	}
	for typed, want := range map[string]int{
		"not a tag": http.StatusBadRequest, "payments/ledger:1": http.StatusForbidden, "": http.StatusBadRequest,
	} {
		status, text, _ := mira.post(page+"/-/copy", url.Values{"typed": {typed}})
		if status != want || !strings.Contains(text, `value="`+typed+`"`) || !strings.Contains(text, `role="alert"`) {
			t.Errorf("copy to %q: %d, want %d\n%s", typed, status, want, content(text))
		}
	}
}
