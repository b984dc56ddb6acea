//go:build console

package console

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// barriers runs axe-core, and returns what it finds.
const barriers = `axe.run(document, {resultTypes: ["violations"]}).then(r => r.violations.map(
	v => v.id + ": " + v.help + v.nodes.map(n => "\n  " + n.html.slice(0, 300) + "\n  " + n.failureSummary).join("")))`

func TestConsole(t *testing.T) {
	r := start(t)
	for _, part := range []struct {
		name string
		test func(t *testing.T, r *registry)
	}{
		{"without JavaScript", testWithoutJavaScript},
		{"by the keyboard alone", testKeyboardAlone},
		{"lists follow what is typed", testListsFollowWhatIsTyped},
		{"every width", testEveryWidth},
		{"forms", testForms},
		{"pages", testPages},
		{"history of a tag", testHistory},
		{"manual pages", testManualPages},
		{"manual without JavaScript", testManualWithoutJavaScript},
		{"long pages", testLongPages},
		{"security", testSecurity},
		{"long reasons", testLongReasons},
		{"pages for operators", testOperate},
		{"rules of a team", testTeamRules},
		{"access to a team", testTeamAccess},
		{"long lists", testLongLists},
	} {
		t.Run(part.name, func(t *testing.T) { part.test(t, r.in(t)) })
	}
}

// axeCore returns the script of axe-core.
func axeCore(t *testing.T) string {
	t.Helper()
	axe, err := os.ReadFile(os.Getenv("AXE"))
	if err != nil {
		t.Fatalf("AXE must name the script of axe-core: %v", err)
	}
	return string(axe)
}

// testPages opens each page in a large and a small window, in light and dark colours. No page may cause a message in
// the browser's console, so the Content-Security-Policy holds. No page may be wider than the window, or have a barrier.
func testPages(t *testing.T, r *registry) {
	axe := axeCore(t)
	r.control("/tokens/ci-web?expires=never&role=registry-editor&on=web", object{})
	r.call(http.MethodPut, "/teams/web", object{"title": "Web shop", "description": "What customers see"})
	r.call(http.MethodPut, "/tagrules", []object{{"Repositories": "web/*", "Tags": "2.*", "Except": "*-rc*"}})
	r.control("/images/delete", object{"images": []string{"web/shop:2.13.3", "web/checkout:2.3.1"}})
	admin, mira, anyone := r.open(), r.open(), r.open()
	admin.signIn(r.User, r.Password)
	mira.signIn("mira", password)
	for _, page := range []struct {
		name, path string
		by         *tab
		missing    bool // the browser reports the status
	}{
		{"signin", "/console/signin", anyone, false},
		{"public", "/console/images/", anyone, false},
		{"overview", "/console/", admin, false},
		{"overview-developer", "/console/", mira, false},
		{"images", "/console/images/", admin, false},
		{"images-largest", "/console/images/?sort=size", admin, false},
		{"namespace", "/console/images/web/", admin, false},
		{"new-repository", "/console/images/-/new?team=web&name=postgres", admin, false},
		{"new-repository-developer", "/console/images/-/new", mira, false},
		{"search", "/console/images/?q=2.14", admin, false},
		{"nothing", "/console/images/?q=shpo", admin, false},
		{"repository", "/console/images/web/shop", admin, false},
		{"swapped-dates", "/console/activity/?from=2027-02-01&to=2027-01-01", admin, false},
		{"untagged", "/console/images/web/shop?view=untagged", admin, false},
		{"repository-deleted", "/console/images/web/shop?view=deleted", admin, false},
		{"repository-protected", "/console/images/web/shop?view=protected", admin, false},
		{"delete-matching", "/console/images/web/shop/-/delete?q=pr-", admin, false},
		{"delete-repository", "/console/images/web/shop/-/delete-repository", admin, false},
		{"deleted", "/console/deleted/", admin, false},
		{"deleted-none", "/console/deleted/?q=nothing", admin, false},
		{"copy", "/console/images/web/shop:2.14.0/-/copy", admin, false},
		{"teams", "/console/teams/", admin, false},
		{"teams-developer", "/console/teams/", mira, false},
		{"team", "/console/teams/web", admin, false},
		{"team-developer", "/console/teams/web", mira, false},
		{"robots", "/console/robots/", admin, false},
		{"robot-secret", "/console/robots/-/secret?name=ci-web", admin, false},
		{"robot-delete", "/console/robots/-/delete?name=ci-web", admin, false},
		{"tokens", "/console/tokens/", mira, false},
		{"accounts", "/console/accounts/", admin, false},
		{"account", "/console/accounts/-/edit?name=mira", admin, false},
		{"account-password", "/console/accounts/-/password?name=mira", admin, false},
		{"account-delete", "/console/accounts/-/delete?name=mira", admin, false},
		{"image", "/console/images/web/shop:2.14.0", admin, false},
		{"hostile", "/console/images/payments/ledger:1.9.3", admin, false},
		{"absent", "/console/images/payments/ledger", mira, true},
	} {
		page.by.inspect(t, axe, page.name, page.path, page.missing)
	}
}

// testHistory inspects a tag that has moved, because only its page has buttons to revert.
func testHistory(t *testing.T, r *registry) {
	for _, step := range []string{"COPY first /", "COPY second /"} {
		r.push(image{"sensors/collector:moved", []string{"amd64"}, []layer{{step, 1000}}, ""})
	}
	admin := r.open()
	admin.signIn(r.User, r.Password)
	admin.inspect(t, axeCore(t), "history", "/console/images/sensors/collector:moved", false)
	if text := get(admin, "read", chromedp.TextContent(chromedp.CSS("main"))); !strings.Contains(text, "Revert") {
		t.Errorf("the page has no button to revert:\n%s", text)
	}
}

// inspect opens a page in all windows and colours, and checks it. missing means that the browser reports a 404.
func (b *tab) inspect(t *testing.T, axe, page, path string, missing bool) {
	t.Helper()
	for _, width := range []int64{desktop, phone} {
		for _, dark := range []bool{false, true} {
			name := fmt.Sprintf("%s-%d", page, width)
			if dark {
				name += "-dark"
			}
			b.look(width, dark)
			b.said()
			b.visit(path)
			said := b.said()
			if missing && strings.Contains(said, "404") && !strings.Contains(said, "\n") {
				said = ""
			}
			if said != "" {
				t.Errorf("%s: the browser's console has messages:\n%s", name, said)
			}
			if dir := os.Getenv("PICTURES"); dir != "" {
				picture(b, filepath.Join(dir, name+".png"), width)
			}
			if wide := get(b, "width", chromedp.Evaluate[int64]("document.documentElement.scrollWidth")); wide > width {
				t.Errorf("%s: the page is %d pixels wide", name, wide)
			}
			get(b, "load axe-core", chromedp.Evaluate[bool](axe+";true"))
			for _, found := range get(b, "run axe-core", chromedp.Evaluate[[]string](barriers, chromedp.EvalAwaitPromise)) {
				t.Errorf("%s: %s", name, found)
			}
		}
	}
}

// picture writes the whole page to a file.
func picture(b *tab, file string, width int64) {
	b.t.Helper()
	height := get(b, "height", chromedp.Evaluate[int64]("document.documentElement.scrollHeight"))
	b.resize(width, height)
	image := get(b, "picture", chromedp.CaptureScreenshot())
	b.resize(width, windowHeight)
	if err := os.WriteFile(file, image, 0o600); err != nil {
		b.t.Fatal(err)
	}
}
