package console_test

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/test/faketime"
)

// lists checks that a page has the text has, and lacks the text lacks.
func (v *visitor) lists(path, has, lacks string) {
	v.Helper()
	status, text := v.get(path)
	if status != http.StatusOK || !strings.Contains(text, has) || strings.Contains(text, lacks) {
		v.Errorf("%s has status %d; want %q, but not %q:\n%s", path, status, has, lacks, content(text))
	}
}

func TestLongListsHavePagesAndASearch(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	for i := range 52 {
		name := fmt.Sprintf("n%02d", i)
		_, err := r.admin.AddUser(t.Context(), name, api.UserRequest{})
		r.must(err)
		r.token(r.admin, "admin/"+name)
		_, err = r.admin.ApplyObject(t.Context(), api.ApplyRequest{Document: `{"apiVersion": "skerry.dev/v1", ` +
			`"kind": "Webhook", "metadata": {"name": "` + name + `"}, ` +
			`"spec": {"url": "http://127.0.0.1:1/", "addresses": "Loopback", "suspend": true}}`})
		r.must(err)
		r.apply("Upstream", "{name: "+name+"}", "{registry: "+name+".test, offline: true}")
	}
	root := r.visitor(r.admin.User, r.admin.Password)
	for _, list := range []string{"accounts", "robots", "tokens", "webhooks", "upstreams"} {
		path := "/console/" + list + "/"
		root.lists(path, `href="`+path+`?after=50"`, "n51<")
		root.lists(path+"?after=50", "n51<", "n00<")
		root.lists(path+"?after=500", "n00<", "n51<")
		root.lists(path+"?q=N51", "n51<", "n50<")
	}
	root.lists("/console/robots/", `data-label="Created by"><bdi>admin<`, "n51<")

	_, text, _ := root.post("/console/accounts/-/new", root.ask("/console/accounts/", "name", "zoe"))
	wantText(t, text, "Edit zoe", `href="/console/accounts/?"`)
	edit := root.form("/console/accounts/-/edit?name=n51", "add", "dev")
	wantText(t, root.leads("/console/accounts/-/edit", edit, "/console/accounts/"), "Edit n51")
	const change = "/console/webhooks/change?name=n51"
	edit = root.form(change)
	edit.Set("do", "apply")
	wantText(t, root.leads(change, edit, "/console/webhooks/"), "Change n51")
}

func TestReferrersHavePages(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	to := ocitest.Registry{URL: r.url, User: r.admin.User, Password: r.admin.Password}
	image := ocitest.New(ocitest.NewBlob(ocispec.MediaTypeEmptyJSON, "one"))
	image.Push(t, to, "web/shop", "1")
	subject := ocispec.Descriptor{MediaType: image.MediaType, Digest: image.Digest, Size: int64(len(image.Payload))}
	for i := range 52 {
		m := ocispec.Manifest{ArtifactType: "application/x-note", Subject: &subject}
		note := ocitest.NewFrom(m, ocitest.NewBlob(ocispec.MediaTypeEmptyJSON, fmt.Sprint(i)))
		note.Push(t, to, "web/shop", note.Digest.String())
	}

	root := r.visitor(r.admin.User, r.admin.Password)
	for query, want := range map[string]int{"": 50, "?after=50": 2} {
		_, text := root.get("/console/images/web/shop:1" + query)
		if got := strings.Count(text, `data-label="Manifest"`); got != want || !strings.Contains(text, "52 in total") {
			t.Errorf("the page %q has %d referrers, want %d", query, got, want)
		}
	}
}

func TestAnEmptyLaterPageLeadsToTheFirst(t *testing.T) {
	_, as := team(t)
	for path, first := range map[string]string{
		"images/?after=0/zzz":                       "images/",
		"images/web/shop?sort=name&after=0/zzz":     "images/web/shop?sort=name",
		"images/web/shop?view=untagged&after=0/zzz": "images/web/shop?view=untagged",
		"deleted/?after=1/a":                        "deleted/",
		"activity/?after=1970-01-01T00:00:00Z":      "activity/",
	} {
		status, _, head := as["admin"].get("/console/" + path)
		if to := head.Get("Location"); status != http.StatusSeeOther || to != "/console/"+first {
			t.Errorf("%s: status %d to %q", path, status, to)
		}
	}
}

func TestSwappedDatesKeepTheFilter(t *testing.T) {
	_, as := team(t)
	_, text, _ := as["admin"].get("/console/activity/?from=2027-02-01&to=2027-01-01")
	wantText(t, text, "is after the date in", `value="2027-02-01"`)
}

func TestEachSearchForImagesTakesAPastedName(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	r.push("web/shop", "7", "one")
	image, err := r.admin.Image(t.Context(), "web/shop", "7")
	r.must(err)
	const name = "docker://other.example:5000/web/shop"
	pasted := []string{name + ":7", name + "@" + image.Digest.String(), image.Digest.Encoded()[:12], " 7 "}
	root := r.visitor(r.admin.User, r.admin.Password)
	finds := func(path, link string) {
		t.Helper()
		for _, text := range pasted {
			root.lists("/console/"+path+"q="+url.QueryEscape(text), link, "empty-state__title")
		}
	}

	for _, path := range []string{"images/?", "images/web/?", "images/web/shop?", "activity/?act=push&"} {
		finds(path, `href="/console/images/web/shop`)
	}
	root.lists("/console/images/?q="+name, "Only here", "empty-state__title")
	q := api.ImagesRequest{Images: []string{"web/shop:7"}}
	_, err = r.admin.DeleteImages(t.Context(), q, func(api.ImagesReport) {})
	r.must(err)
	finds("deleted/?", "Restore web/shop:7")
	finds("activity/?act=delete&", "web/shop:7")
}

func TestCommandsWorkWithoutTLS(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	root := r.visitor(r.admin.User, r.admin.Password)
	check := func(where, page string) {
		t.Helper()
		found := false
		for _, command := range commands(page) {
			if strings.Contains(command, "podman ") {
				found = true
				wantText(t, command, "--tls-verify=false")
			}
		}
		if !found {
			t.Errorf("%s has no command of podman", where)
		}
	}

	_, page := root.get("/console/images/")
	check("the empty list", page)
	to := ocitest.Registry{URL: r.url, User: r.admin.User, Password: r.admin.Password}
	ocitest.New(ocitest.Config([]byte("{}"))).Push(t, to, "web/shop", "1")
	for _, path := range []string{"images/web/shop", "images/web/shop:1", "images/-/new"} {
		_, page = root.get("/console/" + path)
		check(path, page)
	}
	_, page = r.account("mira", "registry-editor").get("/console/")
	check("the overview", page)
	_, page, _ = root.post("/console/accounts/-/new", root.ask("/console/accounts/", "name", "joe"))
	check("a new password", page)
}

func TestABrowserStoresNothingOfASession(t *testing.T) {
	_, as := team(t)
	for _, path := range []string{"", "accounts/", "absent", "images/absent", "activity/?format=csv"} {
		if _, _, head := as["admin"].get("/console/" + path); head.Get("Cache-Control") != "no-store" {
			t.Errorf("%s has Cache-Control %q", path, head.Get("Cache-Control"))
		}
	}
}
