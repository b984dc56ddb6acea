package console_test

import (
	"net/url"
	"strings"
	"testing"
)

func TestProtectedTagsStay(t *testing.T) {
	t.Parallel()
	r := startRegistry(t)
	r.push("web/shop", "1", "one")
	r.push("web/shop", "2", "two")
	admin, mira := r.visitor(r.admin.User, r.admin.Password), r.account("mira", "registry-admin")
	const page = "/console/images/web/shop"
	protect := url.Values{"tag": {"1"}, "to": {page}}
	wantText(t, admin.leads(page+"/-/protect", protect, page), "Nobody can change or delete 1 now.", "protected")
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
