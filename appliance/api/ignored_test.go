package api_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api"
)

// collector panics in all operations but one, so a request that should have been rejected fails its test.
type collector struct{ api.Operator }

func (collector) Collect(context.Context, api.CollectRequest) (api.CollectReport, error) {
	return api.CollectReport{}, nil
}

func adminHandler() http.Handler {
	return api.Handler(api.Config{
		Operator: collector{},
		Admit:    func(*http.Request) (string, error) { return "admin", nil },
		Audit:    func(*http.Request, string, error) {},
	})
}

// send serves a request such as "POST /collect".
func send(h http.Handler, request, body string) *httptest.ResponseRecorder {
	method, path, _ := strings.Cut(request, " ")
	r, w := httptest.NewRequest(method, api.Prefix+path, strings.NewReader(body)), httptest.NewRecorder()
	r.Header.Set("Authorization", "Bearer of-a-site")
	h.ServeHTTP(w, r)
	return w
}

func TestNoChangeIgnoresADryRunInItsQuery(t *testing.T) {
	h := adminHandler()
	for pattern := range patterns(t, h) {
		request := strings.Replace(pattern, api.Prefix, "", 1)
		if strings.HasPrefix(request, "GET ") || request == "POST /ready" { // these only read
			continue
		}
		for _, query := range []string{"dryRun=All", "dryRun", "a=b&dry-run=true", "DRY_RUN=1", "a=b;dryRun=%", "dry%52un"} {
			w := send(h, request+"?"+query, "")
			if w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), "nothing was changed") {
				t.Errorf("%s?%s: status %d: %s", request, query, w.Code, w.Body)
			}
		}
	}
}

func TestInputThatWouldBeIgnoredIsRejected(t *testing.T) {
	h := adminHandler()
	for _, c := range []struct{ request, body, want string }{
		{"POST /images/delete?dryRun=All", "", "into the JSON body"},
		{"DELETE /users/ann?dryRun=All", "", "has no dry run"},
		{"DELETE /users/ann", `{"dryRun":["All"]}`, "unknown field"},
		{"POST /centredisks", `{"dryRun":true}`, "has no dry run"},
		{"POST /images/delete?older-than=30d", "", "set olderThanNanoseconds in"},
		{"POST /prune?keepTagRevisions=9", "", "set keepTagRevisions in"},
		{"POST /import?tags[]=v1", "", "set filter.tags in"},
		{"POST /import?filter.semver=1", "", "set filter.semver in"},
		{"PUT /tagrules?except=rc", "", "set Except in"},
		{"PUT /tagrules?Was=1", "", "write was=VALUE"},
		{"PUT /tagrules?was=1;", "", "write was=VALUE"},
		{"DELETE /grants?on=a&on=b", "", "several values"},
		{"POST /collect", `{} {"dryRun":true}`, "bad request"},
		{"POST /objects/sync", `{},"dryRun":true}`, "continues after"},
	} {
		if w := send(h, c.request, c.body); w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), c.want) {
			t.Errorf("%s %s: status %d, want 400 with %q: %s", c.request, c.body, w.Code, c.want, w.Body)
		}
	}
}

func TestOtherUnknownParametersAreHarmless(t *testing.T) {
	w := send(adminHandler(), "POST /collect?timeout=30s&fieldManager=ci&_=1&%", "{}\n")
	if w.Code != http.StatusOK {
		t.Errorf("status %d: %s", w.Code, w.Body)
	}
}
