package imageapi_test

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"skerry.dev/skerry/kube/apiserver"
)

// send returns the answer of the API for a request about the namespace team.
func send(w *world, as user, method, path, body string) (status int, answer string) {
	h := apiserver.Handler(apiserver.Config{
		Resources: w.api.Resources(), Log: slog.New(slog.DiscardHandler),
		User: func(*http.Request) (apiserver.User, error) { return as, nil },
	})
	r := httptest.NewRequest(method, "/apis/image.openshift.io/v1/namespaces/team/"+path, strings.NewReader(body))
	if method == http.MethodPatch {
		r.Header.Set("Content-Type", "application/merge-patch+json")
	}
	out := httptest.NewRecorder()
	h.ServeHTTP(out, r)
	return out.Code, out.Body.String()
}

// repeated returns the items of a list in JSON, each with its number in it.
func repeated(n int, item string) string {
	items := make([]string, n)
	for i := range items {
		items[i] = fmt.Sprintf(item, i)
	}
	return strings.Join(items, ",")
}

func TestNoBodyIsDecodedWithoutThePermission(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	for _, r := range w.api.Resources() {
		name, sub, _ := strings.Cut(r.Name, "/")
		one := strings.TrimSuffix(name+"/app:v1/"+sub, "/")
		for _, x := range []struct {
			served       bool
			method, path string
		}{
			{r.Create != nil, http.MethodPost, name},
			{r.Update != nil, http.MethodPut, one},
			{r.Update != nil, http.MethodPatch, one},
			{r.Delete != nil, http.MethodDelete, one},
		} {
			if status, answer := send(w, "other/", x.method, x.path, "{"); x.served && status != http.StatusForbidden {
				t.Errorf("%s %s: %d %s", x.method, x.path, status, answer)
			}
		}
	}
	// A role for one repository is enough, although only the body has its name.
	status, answer := send(w, "team/app", http.MethodPost, "imagestreams", `{"metadata": {"name": "app"}}`)
	if status != http.StatusCreated {
		t.Errorf("with a role for the repository: %d %s", status, answer)
	}
}

func TestStreamsAndImportsAreLimited(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	tags := func(n int, item string) string {
		return `{"metadata": {"name": "app"}, "spec": {"tags": [` + repeated(n, item) + `]}}`
	}
	const tag = `{"name": "v%d", "reference": true, "from": {"kind": "DockerImage", "name": "quay.test/acme/app:v%[1]d"}}`
	note := `{"spec": {"tags": [{"name": "v1", "annotations": {"a": "` + strings.Repeat("x", 1<<20) + `"}}]}}`
	for _, c := range []struct {
		method, path, body string
		status             int
		want               string
	}{
		{"POST", "imagestreams?dryRun=All", tags(8000, tag), 413, "the limit is 1 MiB"},
		{"POST", "imagestreams?dryRun=All", tags(4000, tag), 413, "the limit is 1 MiB"}, // only with the history of the tags
		{"POST", "imagestreams", tags(8000, tag), 413, "the limit is 1 MiB"},
		{"POST", "imagestreams", tags(3000, tag), 201, `"name":"v2999"`},
		{"PATCH", "imagestreams/app?dryRun=All", note, 413, "the limit is 1 MiB"},
		{
			"POST", "imagestreamimports", `{"spec": {"images": [` + repeated(10_001, `{"to": {"name": "v%d"}}`) + `]}}`,
			413, "the limit is 10000",
		},
	} {
		if status, answer := send(w, "*", c.method, c.path, c.body); status != c.status || !strings.Contains(answer, c.want) {
			t.Errorf("%s %s: %d %.200s, want %d %s", c.method, c.path, status, answer, c.status, c.want)
		}
	}
	status, answer := send(w, "*", http.MethodPut, "imagestreams/app", tags(1000, `{"name": "?%d"}`))
	if n := strings.Count(answer, "FieldValueInvalid"); status != http.StatusUnprocessableEntity || n != 20 {
		t.Errorf("1000 wrong tags: status %d with %d problems, want 20", status, n)
	}
}
