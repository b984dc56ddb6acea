//go:build console

package console

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/browser"
	"github.com/chromedp/chromedp"

	"skerry.dev/skerry/test/skerry"
)

// script leaves a mark in the storage of the origin, which the console has, too.
const script = `localStorage.setItem("ran", location.pathname)`

// uploads would run the script if a browser showed them. The PDF would open the viewer, which runs scripts of its own.
func uploads() map[string]string {
	return map[string]string{
		"page.html":   "<!doctype html><script>" + script + "</script>",
		"picture.svg": `<svg xmlns="http://www.w3.org/2000/svg"><script>` + script + "</script></svg>",
		"data.xml":    `<a><script xmlns="http://www.w3.org/1999/xhtml">` + script + "</script></a>",
		"code.js":     script,
		"paper.pdf": "%PDF-1.4\n1 0 obj<</Type/Catalog/OpenAction<</S/JavaScript/JS(app.alert(1))>>>>endobj\n" +
			"trailer<</Root 1 0 R>>\n%%EOF\n",
		"no-ending": "<!doctype html><script>" + script + "</script>",
	}
}

// startWithFiles runs a registry with the private tag team/files:1.
func startWithFiles(t *testing.T) *registry {
	t.Helper()
	r, dir, all := &registry{Server: skerry.Start(t, skerry.Options{}), t: t}, t.TempDir(), uploads()
	all["page.txt"], all["code.txt"], all["<img src=x onerror=alert(1)>"] = all["page.html"], script, "a name"
	all["site/index.html"] = all["page.html"] + "<p>shown"
	if err := os.Mkdir(filepath.Join(dir, "site"), 0o700); err != nil {
		t.Fatal(err)
	}
	for name, content := range all {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	r.Must("upload", "team/files:1", dir, "--data", r.Options.Data)
	r.browse()
	return r
}

func TestABrowserSignsInForAFileAndRunsNoUpload(t *testing.T) {
	const top = "/files/team/files:1/"
	b := startWithFiles(t).open()
	saved := make(chan string, len(uploads()))
	err := chromedp.Listen(b.ctx, func(event any) {
		if e, is := event.(*browser.EventDownloadWillBegin); is {
			saved <- e.URL
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	call(b, browser.SetDownloadBehavior, browser.SetDownloadBehaviorParams{
		Behavior: "deny", EventsEnabled: new(true), BrowserContextID: chromedp.FromContext(b.ctx).BrowserContextID,
	})
	text := func(js string) string { return get(b, js, chromedp.Evaluate[string](js)) }

	b.visit(top + "page.txt") // a challenge would end the navigation with an error
	b.click("main a")
	if !strings.HasPrefix(b.path(), "/console/signin?") {
		t.Fatalf("a private file leads to %s, want the sign-in page", b.path())
	}
	b.do("fill in the form",
		chromedp.SendKeys(chromedp.CSS("#name"), b.User), chromedp.SendKeys(chromedp.CSS("#password"), b.Password))
	b.click("form button")
	if got := text("document.body.innerText"); b.path() != top+"page.txt" || got != uploads()["page.html"] {
		t.Errorf("after the sign-in, %s shows %q; want the text of the file", b.path(), got)
	}
	if origin := text("origin"); origin != "null" {
		t.Errorf("the file has the origin %s, want a sandbox", origin)
	}

	b.visit(top + "site/")
	if got := text("origin + ' ' + document.body.innerText"); got != "null shown" {
		t.Errorf("the origin and the text of an index page are %q, want a page in a sandbox", got)
	}

	for name := range uploads() {
		b.visit(top)
		if list := text("document.body.innerText"); !strings.Contains(list, "<img src=x") {
			t.Fatalf("the list shows:\n%s", list)
		}
		b.do("click "+name, chromedp.Click(chromedp.CSS(`a[href$="/`+name+`"]`)))
		select {
		case at := <-saved:
			if at != b.URL+top+name {
				t.Errorf("the browser saves %s, want %s", at, name)
			}
		case <-time.After(patience):
			t.Errorf("the browser does not save %s, and shows %s", name, b.path())
		}
	}

	// The policy of the console allows scripts of its own origin, so only the type keeps an upload from being one.
	b.visit("/console/images/team/files:1")
	for _, name := range []string{"code.js", "code.txt"} {
		text(`document.head.append(Object.assign(document.createElement("script"), {src: "` + top + name + `",
			onload() { this.id = "ended" }, onerror() { this.id = "ended" }})), ""`)
		b.do("load "+name, chromedp.WaitReady(chromedp.CSS(`#ended[src$="`+name+`"]`)))
	}
	if ran := text(`localStorage.getItem("ran") ?? ""`); ran != "" {
		t.Errorf("the script of an upload has run in %s", ran)
	}
	if page := text("document.body.innerText"); !strings.Contains(page, "curl -f -u NAME -O "+b.URL+top+"page.html") {
		t.Errorf("the page of the tag lacks the command:\n%s", page)
	}
}
