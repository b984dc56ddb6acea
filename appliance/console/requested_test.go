package console_test

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/test/faketime"
)

func TestAdministratorsSeeDownloadAndDismissRequests(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	admin, mira := r.visitor(r.admin.User, r.admin.Password), r.account("mira", "registry-admin")
	const page, file = "/console/requested/", "/console/requested/requested.txt"
	_, text := admin.get(page)
	wantText(t, text, "No absent image is listed")

	for _, repo := range []string{"acme/tool", "acme/typo"} {
		if status, _ := mira.get("/v2/" + repo + "/manifests/v7?ns=vendor.example"); status != http.StatusNotFound {
			t.Fatalf("the pull gets %d", status)
		}
	}
	_, text = admin.get(page)
	wantText(t, text, "vendor.example/acme/tool:v7", "vendor.example/acme/typo:v7", "no login at 127.0.0.1", file)
	list, err := r.admin.Ready(t.Context(), api.ReadyRequest{Requested: true})
	r.must(err)
	if _, text := admin.get(file); text != string(list.RequestsFile()) {
		t.Errorf("the download differs from the file of the command:\n%s", text)
	}

	typo := url.Values{"image": {"vendor.example/acme/typo:v7"}}
	for _, path := range []string{page, file, "/console/", "/console/activity/"} {
		if _, text := mira.get(path); strings.Contains(text, "acme/") || strings.Contains(text, "Requested images") {
			t.Errorf("%s shows requests to a namespace's administrator", path)
		}
	}
	if status, _, _ := mira.post(page, typo); status != http.StatusForbidden {
		t.Errorf("she dismisses a request: status %d", status)
	}

	wantText(t, admin.leads(page, typo, page), "typo:v7 was dismissed", "acme/tool:v7")
	if _, text := admin.get(page); strings.Contains(text, "typo") {
		t.Error("the dismissed image is still listed")
	}
	wantText(t, admin.leads(page, typo, page), "Nothing was dismissed", "No requested image matches")
}

func TestTheRequestsHavePagesAndASearch(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	admin := r.visitor(r.admin.User, r.admin.Password)
	for i := range 60 {
		admin.get(fmt.Sprintf("/v2/acme/tool%d/manifests/v7?ns=vendor.example", i))
	}

	for query, want := range map[string]int{"": 50, "?after=50": 10, "?q=tool42": 1, "?q=other": 0} {
		_, text := admin.get("/console/requested/" + query)
		if got := strings.Count(text, `name="image"`); got != want || strings.Contains(text, "No absent image") {
			t.Errorf("%q has %d rows, want %d", query, got, want)
		}
	}
}
