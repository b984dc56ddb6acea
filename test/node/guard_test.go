package node_test

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/test/faketime"
)

// withHeaders sends a request of the administrator. head has names and values of headers.
func (n *node) withHeaders(request string, head ...string) (*http.Response, string) {
	n.t.Helper()
	method, path, _ := strings.Cut(request, " ")
	return n.ask(method, n.url+path, "", func(r *http.Request) {
		r.SetBasicAuth("admin", n.password)
		for i := 0; i < len(head); i += 2 {
			r.Header.Set(head[i], head[i+1])
		}
	})
}

// guarded has requests of each surface, with a part of an error in the format of the surface.
var guarded = map[string]string{
	"POST /apis/skerry.dev/v1/users/intruder?admin=true":                          `"reason":"Forbidden"`,
	"POST /apis/skerry.dev/v1/grants?role=cluster-admin&kind=User&subject=x&on=*": `"reason":"Forbidden"`,
	"GET /apis/skerry.dev/v1/backup":                                              `"reason":"Forbidden"`,
	"DELETE /apis/image.openshift.io/v1/namespaces/team/imagestreams/app":         `"reason":"Forbidden"`,
	"POST /apis/authorization.k8s.io/v1/selfsubjectaccessreviews":                 `"reason":"Forbidden"`,
	"POST /api/v1/namespaces":                                                     `"reason":"Forbidden"`,
	"POST /v2/team/app/blobs/uploads/":                                            `"code":"DENIED"`,
	"DELETE /v2/team/app/manifests/1":                                             `"code":"DENIED"`,
	"POST /v2/_token":                                                             `"error":"access_denied"`,
	"POST /token":                                                                 `"error":"access_denied"`,
	"POST /oauth/token":                                                           `"error":"access_denied"`,
	"POST /console/signin":                                                        "<html",
}

func TestOtherSitesAndImpersonationChangeNothing(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	n.push("team/app", "1", []byte("{}"))
	for _, c := range []struct{ header, value, says string }{
		{"Sec-Fetch-Site", "cross-site", "site has sent"},
		{"Sec-Fetch-Site", "same-site", "site has sent"},
		{"Origin", "https://other.example", "site has sent"},
		{"Origin", "http://127.0.0.1:1", "site has sent"},
		{"Origin", "null", "site has sent"},
		{"Impersonate-User", "plain", "act as another"},
		{"Impersonate-Group", "dev", "act as another"},
		{"Impersonate-Uid", "1", "act as another"},
		{"impersonate-extra-scopes", "user:info", "act as another"},
	} {
		for request, format := range guarded {
			resp, text := n.withHeaders(request, c.header, c.value)
			if resp.StatusCode != http.StatusForbidden || !strings.Contains(text, format) || !strings.Contains(text, c.says) {
				t.Errorf("%s with %s: %s: %d %.200q", request, c.header, c.value, resp.StatusCode, text)
			}
		}
	}
	n.want(http.StatusOK, http.MethodGet, "/v2/team/app/manifests/1", "", nil)
	if all := n.want(http.StatusOK, http.MethodGet, "/apis/skerry.dev/v1/users", "", nil); strings.Contains(all, "intr") {
		t.Errorf("accounts: %s", all)
	}
	const pull = "GET /v2/team/app/manifests/1"
	if resp, _ := n.withHeaders(pull, "Impersonate-User", "plain"); resp.StatusCode != http.StatusForbidden {
		t.Errorf("a pull as another user: %d", resp.StatusCode)
	}
	if resp, _ := n.withHeaders(pull, "Sec-Fetch-Site", "cross-site"); resp.StatusCode != http.StatusOK {
		t.Errorf("a link from another site: %d", resp.StatusCode)
	}
}

func TestOwnPagesPassBehindAProxy(t *testing.T) {
	faketime.Parallel(t)
	urls := []string{"http://a.example", "http://b.example:81"}
	public := start(t, appliance.Config{Data: t.TempDir(), PublicURLs: urls})
	trusting := start(t, appliance.Config{Data: t.TempDir(), TrustedProxies: []string{"127.0.0.1"}})
	for _, c := range []struct {
		n      *node
		head   []string
		status int
	}{
		{public, nil, http.StatusAccepted},
		{public, []string{"Origin", public.url}, http.StatusAccepted},
		{public, []string{"Origin", "http://a.example"}, http.StatusAccepted},
		{public, []string{"Origin", "http://b.example:81"}, http.StatusAccepted},
		{public, []string{"Origin", "https://c.example", "Sec-Fetch-Site", "same-origin"}, http.StatusAccepted},
		{public, []string{"Origin", "http://a.example", "Sec-Fetch-Site", "cross-site"}, http.StatusForbidden},
		{public, []string{"Origin", "http://b.example"}, http.StatusForbidden},
		{public, []string{"Origin", "http://c.example", "X-Forwarded-Host", "c.example"}, http.StatusForbidden},
		{trusting, []string{"Origin", "http://c.example", "X-Forwarded-Host", "c.example"}, http.StatusAccepted},
		{trusting, []string{"Origin", "http://d.example", "X-Forwarded-Host", "c.example"}, http.StatusForbidden},
	} {
		if resp, text := c.n.withHeaders("POST /v2/team/app/blobs/uploads/", c.head...); resp.StatusCode != c.status {
			t.Errorf("%q: %d %s, want %d", c.head, resp.StatusCode, text, c.status)
		}
	}
}

func TestBrowsersRunNoStoredContent(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	page := []byte("<html><script>alert(1)</script></html>")
	n.push("team/app", "1", page)
	for _, path := range []string{"/v2/team/app/manifests/1", blobPath("team/app", page)} {
		resp, _ := n.withHeaders("GET "+path, "User-Agent", "Mozilla/5.0")
		if resp.StatusCode != http.StatusOK || resp.Header.Get("X-Content-Type-Options") != "nosniff" ||
			!strings.HasSuffix(resp.Header.Get("Content-Security-Policy"), "; sandbox") {
			t.Errorf("%s: %d %v", path, resp.StatusCode, resp.Header)
		}
	}
}

func TestRolesThatMatchNothingAreRefused(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	for on, status := range map[string]int{
		"team//app": 400, "team.": 400, "-team": 400, "team/.*": 400, "*": 200, "team-*": 200, "team/app?": 200,
	} {
		asked := "?expires=never&role=registry-viewer&kind=User&subject=ann&on=" + url.QueryEscape(on)
		n.want(status, http.MethodPost, "/apis/skerry.dev/v1/grants"+asked, "", nil)
		n.want(status, http.MethodPost, "/apis/skerry.dev/v1/tokens/"+url.PathEscape("for-"+on)+asked, "", nil)
	}
}
