//go:build console

package console

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	"skerry.dev/skerry/test/skerry"
)

// TestImports opens each state of an import, and uses its buttons.
func TestImports(t *testing.T) {
	r := start(t)
	far := &registry{skerry.Start(t, skerry.Options{Plain: true}), t, nil}
	for _, tag := range []string{"1", "2", "stalls"} {
		far.push(image{"base/os:" + tag, []string{"amd64"}, []layer{{"COPY " + tag + " /", 1000}}, ""})
	}
	r.push(image{"web/os:1", []string{"amd64"}, []layer{{"COPY own /", 1000}}, ""})
	host := stallingProxy(t, far)
	r.control("/upstreams/setup", object{
		"name": "far", "registry": "http://" + host, "create": true, "username": far.User, "password": far.Password,
	})

	axe, admin := axeCore(t), r.open()
	admin.signIn(r.User, r.Password)
	begin := func(do, image, tags string) {
		admin.visit("/console/upstreams/import?" + url.Values{
			"source": {host + image}, "tags": {tags}, "into": {"web/os"},
		}.Encode())
		admin.click(`button[value="` + do + `"]`)
	}
	inspect := func(name, text string) {
		admin.reads(t, text)
		admin.inspect(t, axe, name, admin.path(), false)
	}
	const button = `form[action^="/console/jobs/"] button`

	begin("plan", "/base/os:1", "")
	inspect("import-estimate", "Duration")
	admin.click(button)
	inspect("import-question", "Replace 1 tag")
	admin.click(button)
	admin.reads(t, "is here")

	begin("import", "/base/os", "v*")
	inspect("import-nothing", "No images")

	begin("import", "/base/os", "* v*")
	admin.reads(t, "2 images and")
	job := admin.path()
	admin.click(button)
	inspect("import-cancelled", "Cancelled by")

	begin("import", "/base/os", "* v*")
	if inspect("import-running", "2 images and"); admin.path() == job {
		t.Error("the form has started no new job")
	}
}

// stallingProxy returns the host of a proxy for a registry. It never responds for the tag stalls.
func stallingProxy(t *testing.T, to *registry) string {
	t.Helper()
	target, err := url.Parse(to.URL)
	if err != nil {
		t.Fatal(err)
	}
	proxy := httputil.NewSingleHostReverseProxy(target)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/stalls") {
			select {
			case <-r.Context().Done():
			case <-t.Context().Done():
			}
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(s.Close)
	return s.Listener.Addr().String()
}
