package console_test

import (
	"encoding/json"
	"html"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/test/faketime"
)

const (
	changeBase = "/console/rollouts/-/change?name=base"
	changeShip = "/console/sites/-/change?name=ship"
)

// startFleet returns a centre whose rollout base sends web/shop:1, 2 and 3 to the site ship.
func startFleet(t *testing.T) (*registry, *visitor) {
	t.Helper()
	r := startRegistry(t)
	for _, tag := range []string{"1", "2", "3"} {
		r.push("web/shop", tag, tag)
	}
	r.apply("Site", "{name: ship, labels: {kind: ship}}", "{timeZone: Europe/Oslo}")
	r.apply("Site", "{name: shop, labels: {kind: shop}}", "{}")
	r.apply("Rollout", "{name: base}", "{sites: {matchLabels: {kind: ship}}, images: [{repository: web/shop}]}")
	return r, r.visitor(r.admin.User, r.admin.Password)
}

// pressApply fills in the form of an object, and returns the response to Apply.
func (v *visitor) pressApply(path string, typed ...string) (status int, page string) {
	v.Helper()
	form := v.form(path, typed...)
	form.Set("do", "apply")
	status, page, _ = v.post(path, form)
	return status, page
}

func TestAChangeThatTakesImagesFromSitesAsksFirst(t *testing.T) {
	faketime.Parallel(t)
	r, root := startFleet(t)
	const released = "1 site (ship) will no longer keep 3 images safe from retention and pruning"
	objects := func() string { return r.stored("Rollout", "base") + r.stored("Site", "ship") }
	before := objects()
	for _, c := range []struct{ path, field, text, want string }{
		{changeBase, "tags", "2 3", "1 site (ship) will delete 1 image: web/shop:1."},
		{changeBase, "newest", "1", "2 images: web/shop:1, web/shop:2."},
		{changeBase, "tags", "4", "It is unknown which images the sites will delete"},
		{changeBase, "sites", "kind=shop", released},
		{changeShip, "labels", "", released},
		{changeShip, "platforms", "linux/arm64", "gets new images only for linux/arm64"},
		{changeShip, "managed", "true", "permanently deletes removed images"},
	} {
		_, page := root.pressApply(c.path, c.field, c.text)
		wantText(t, content(page), "Apply the change of", c.want)

		form := root.form(c.path, c.field, c.text)
		form.Set("do", "check")
		_, page, _ = root.post(c.path, form)
		wantText(t, content(page), "Nothing was changed yet", c.want)
	}

	_, page := root.pressApply(changeBase, "newest", "1")
	wantText(t, page, "Then press Resume")

	_, page = root.pressApply(changeBase, "document", "{apiVersion: skerry.dev/v1, kind: Site, metadata: {name: ship}}")
	wantText(t, page, released)
	if objects() != before {
		t.Errorf("the objects have changed to %s", objects())
	}
}

func TestAnAnswerCoversOnlyTheSitesAndImagesOfItsQuestion(t *testing.T) {
	faketime.Parallel(t)
	r, root := startFleet(t)
	_, page := root.pressApply(changeBase, "tags", "2 3")
	for _, meanwhile := range []func(){
		func() { r.push("web/shop", "4", "4") },
		func() { r.apply("Site", "{name: shop, labels: {kind: ship}}", "{}") },
	} {
		old, deletion := answer(t, page), root.ask("/console/rollouts/-/delete?name=base")
		meanwhile()
		var status int
		if status, page, _ = root.post(changeBase, old); status != http.StatusConflict {
			t.Fatalf("the old answer gets status %d", status)
		}
		if status, _, _ = root.post("/console/rollouts/-/delete?name=base", deletion); status != http.StatusConflict {
			t.Fatalf("the old deletion gets status %d", status)
		}
	}

	wantText(t, page, "2 sites (ship, shop) will delete 2 images: web/shop:1, web/shop:4.")
	root.leads(changeBase, answer(t, page), "/console/sites/")
	wantText(t, r.stored("Rollout", "base"), "'tags':['2','3']")
}

func TestTheFieldsOfSitesAndRolloutsKeepWhatOnlyTheYAMLHas(t *testing.T) {
	faketime.Parallel(t)
	r, root := startFleet(t)
	r.apply("Rollout", "{name: base}", "{sites: {matchExpressions: [{key: kind, operator: In, values: [ship, boat]}]}, "+
		"images: [{repository: web/shop}], maxConcurrency: 3, paused: true, windows: [{from: '02:00', to: '04:00'}]}")
	if got := root.form(changeBase).Get("sites"); got != "kind in (boat,ship)" {
		t.Errorf("the selector is %q", got)
	}
	for _, c := range []struct {
		path  string
		typed []string
	}{
		{changeBase, []string{"repository-2", "web/*", "newest-2", "2"}},
		{changeShip, []string{"labels", "kind=ship, canary=true", "every", "1h"}},
		{"/console/rollouts/-/change", []string{"object", "change", "sites", "on=true,!old", "repository", "web/shop"}},
	} {
		if status, page := root.pressApply(c.path, c.typed...); status != http.StatusSeeOther {
			t.Fatalf("%s: status %d\n%s", c.path, status, content(page))
		}
	}
	wantText(t, r.stored("Rollout", "base"), "['ship','boat']", "'maxConcurrency':3", "'paused':true", "'02:00'",
		"{'repository':'web/*','newest':2}")
	wantText(t, r.stored("Site", "ship"), "{'canary':'true','kind':'ship'}", "Europe/Oslo", "1h")
	wantText(t, r.stored("Rollout", "change"), "{'on':'true'}", "DoesNotExist")

	_, page := root.get(changeShip)
	earlier := regexp.MustCompile(`href="([^"]+)">Open the earlier`).FindStringSubmatch(page)
	if earlier == nil || root.form(html.UnescapeString(earlier[1])).Get("labels") != "kind=ship" {
		t.Errorf("the history does not lead to the earlier labels:\n%s", content(page))
	}
	_, page = root.pressApply(changeBase, "sites", "kind in")
	wantText(t, page, "Sites (spec.sites): ", `value="kind in"`)
}

func TestANewTokenOrADeletionNamesTheSiteThatItCutsOff(t *testing.T) {
	faketime.Parallel(t)
	r, root := startFleet(t)
	const renew, remove = "/console/sites/-/token?name=ship", "/console/sites/-/delete?name=ship"
	first := root.ask(renew)
	_, page, head := root.post(renew, first)
	text := secretOn(t, page, head)
	if _, page, head = root.post(renew, first); secretOn(t, page, head) != text {
		t.Error("a reload has replaced the token")
	}

	beforeJoin := map[string]map[string][]string{renew: root.ask(renew), remove: root.ask(remove)}
	token, err := sites.ParseToken(text)
	r.must(err)
	r.postAsSite(api.SitePath("ship", api.SiteJoin), token.Join(sites.NewSecret("ship"), nil))
	for path, old := range beforeJoin {
		status, page, _ := root.post(path, old)
		if wantText(t, page, "The site ship has joined. This cuts it off"); status != http.StatusConflict {
			t.Errorf("%s: status %d", path, status)
		}
	}

	_, page, head = root.post(renew, root.ask(renew))
	secretOn(t, page, head)
	if status, _, _ := root.post(renew, first); status != http.StatusSeeOther {
		t.Errorf("the first form gets status %d", status)
	}

	_, page, _ = root.post(renew+"&disk", root.ask(renew+"&disk"))
	wantText(t, page, "site join --disk")
	_, page = root.get(renew)
	wantText(t, page, "It is unknown whether ship has joined.", "air-gapped")
}

// postAsSite posts a request of a site.
func (r *registry) postAsSite(path string, body any) {
	r.Helper()
	doc, err := json.Marshal(body)
	r.must(err)
	req, err := http.NewRequestWithContext(r.Context(), http.MethodPost, r.url+path, strings.NewReader(string(doc)))
	r.must(err)
	req.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(req)
	r.must(err)
	defer resp.Body.Close()
	if status, text, _ := read(r.T, resp); status != http.StatusOK {
		r.Fatalf("%s: %d %s", path, status, text)
	}
}

func TestResumeAndUnpinNameWhatTheSitesDelete(t *testing.T) {
	faketime.Parallel(t)
	r, root := startFleet(t)
	const base, spec = "/console/rollouts/base", "{images: [{repository: web/shop, tags: ['2', '3']}]}"
	_, err := r.admin.PinRollout(t.Context(), api.RolloutPin{Name: "base", Action: api.PinSet})
	r.must(err)
	r.apply("Rollout", "{name: base}", spec)
	_, page := root.get(base + "/-/unpin")
	wantText(t, page, "2 sites (ship, shop) will delete 1 image: web/shop:1.")

	r.push("web/shop", "3", "moved")
	_, page = root.get(base + "/-/unpin")
	wantText(t, page, "2 images: web/shop:1, web/shop:3@")
	r.push("web/shop", "3", "3")

	root.leads(base+"/-/pause", root.ask(base+"/-/pause"), base)
	root.leads(base+"/-/unpin", root.ask(base+"/-/unpin"), base)
	old := root.ask(base + "/-/resume")
	r.apply("Rollout", "{name: base}", strings.Replace(spec, "'2'", "'1'", 1))
	status, page, _ := root.post(base+"/-/resume", old)
	if wantText(t, page, "will delete 1 image: web/shop:2."); status != http.StatusConflict {
		t.Errorf("the old answer gets status %d", status)
	}
}

func TestAFailedForecastIsNotNothing(t *testing.T) {
	faketime.Parallel(t)
	w, as := team(t)
	w.centre() // it has no objects
	const unknown = "It is unknown which images the sites will delete"
	_, page, _ := as["admin"].get("/console/rollouts/base/-/resume")
	wantText(t, page, unknown)

	_, root := startFleet(t)
	lostPin := "  revision: sha256:" + strings.Repeat("a", 64)
	doc := strings.Replace(root.form(changeBase).Get("document"), "spec:", "spec:\n"+lostPin, 1)
	_, page = root.pressApply(changeBase, "document", doc)
	wantText(t, page, unknown)
}
