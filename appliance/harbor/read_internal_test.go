package harbor

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/appliance/wait"
)

// A mock serves responses by path, with lists in pages of 10. Other paths have empty lists.
type mock struct {
	responses map[string]any
	edit      func(*http.Request, *http.Response) // may be nil
}

func decode[T any](t *testing.T, text string) (v T) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), &v); err != nil {
		t.Fatal(err)
	}
	return v
}

func testdata(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile("testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// recorded returns the trimmed responses of a test installation of Harbor 2.15.2. changes has JSON that replaces some.
func recorded(t *testing.T, changes string) mock {
	t.Helper()
	m := mock{responses: decode[map[string]any](t, testdata(t, "responses.json"))}
	if err := json.Unmarshal([]byte("{"+changes+"}"), &m.responses); err != nil {
		t.Fatal(err)
	}
	return m
}

func (m mock) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Method != http.MethodGet || r.URL.Host != "harbor.example" {
		return nil, fmt.Errorf("unexpected request %s %s", r.Method, r.URL)
	}
	w, query := httptest.NewRecorder(), r.URL.Query()
	body := m.responses[strings.TrimSuffix(strings.TrimPrefix(r.URL.EscapedPath(), apiPath)+"?q="+query.Get("q"), "?q=")]
	if all, isList := body.([]any); isList || body == nil {
		n, _ := strconv.Atoi(query.Get("page"))
		n = max(n, 1)
		body = all[10*(n-1) : min(10*n, len(all))]
		w.Header().Set("X-Total-Count", strconv.Itoa(len(all)))
		query.Set("page", strconv.Itoa(n+1))
		if 10*n < len(all) {
			w.Header().Set("Link", `</?page=0>; rel="prev" , <https://other.example/?`+query.Encode()+`>; rel="next"`)
		}
	}
	err := json.NewEncoder(w).Encode(body)
	response := w.Result()
	if m.edit != nil {
		m.edit(r, response)
	}
	return response, err
}

func (m mock) client() Client {
	return Client{Transport: m, Scheme: "https", Host: "harbor.example", Username: "admin", Password: "test-only"}
}

func TestADoubtfulResponseIsAnError(t *testing.T) {
	for _, c := range []struct {
		want, changes, path, header, value string
		status                             int
	}{
		{want: "rejects the password", path: "users/current", status: 401},
		{want: "not a system administrator", path: "users/current", status: 412},
		{want: "not a system administrator", changes: `"users/current": {"username": "ann"}`},
		{want: "not Harbor", path: "systeminfo", status: 404},
		{want: "not Harbor", changes: `"systeminfo": {}`},
		{want: "redirects", path: "systeminfo", status: 302, header: "Location", value: "https://other.example"},
		{want: "10 of 13", path: "projects", status: 200, header: "Link"},
		{want: "may be incomplete", path: "users", status: 200, header: "X-Total-Count"},
		{want: "has changed", path: "projects", status: 200, header: "Link", value: `</?page=1>; rel="next"`},
		{want: "has changed", changes: `"quotas": [{"id": 1}, {"id": 1}]`},
		{want: "503", path: "quotas", status: 503},
		{want: "503", path: "projects/legacy/repositories", status: 503},
	} {
		m := recorded(t, c.changes)
		m.edit = func(r *http.Request, response *http.Response) {
			if r.URL.Path == apiPath+c.path {
				response.StatusCode = c.status
				response.Header.Set(c.header, c.value)
			}
		}
		if h, err := m.client().Read(t.Context()); h != nil || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%+v: got the error %v", c, err)
		}
	}
}

func TestAThousandProjectsTakeUnderAMinuteWithFourRequestsAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := recorded(t, "")
		projects := make([]any, 1000)
		for i := range projects {
			projects[i] = map[string]any{"project_id": 100 + i, "name": fmt.Sprint("p", i), "repo_count": 1}
		}
		m.responses["projects"] = projects
		var running atomic.Int32
		m.edit = func(r *http.Request, _ *http.Response) {
			if running.Add(1) > 4 {
				t.Error("more than four requests at a time")
			}
			wait.For(r.Context(), 30*time.Millisecond)
			running.Add(-1)
		}
		start := time.Now()
		if n := strings.Count(m.export(t, ""), "skerry import"); n != len(projects) || time.Since(start) > time.Minute {
			t.Errorf("%d projects in %v", n, time.Since(start))
		}
	})
}
